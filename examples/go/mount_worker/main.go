// Mount_worker takes jobs from a queue on the mount, one at a time, until SIGTERM or SIGINT. Its argument is the
// reader's folder. Put func resize(job []byte) error into another file of the package.
//
// In a long job, restart the timeout with take.WriteString("working"). That is safe here, because the whole job has
// been read. A handler whose stdin is the job calls syscall.Syscall6(syscall.SYS_UTIMENSAT, 0, 0, 0, 0, 0, 0).
// os.Chtimes passes explicit times, which only the file's owner may set.
package main

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"log"
	"os"
	"os/signal"
	"syscall"
	"time"
)

func work(stop context.Context, reader string) error {
	take, err := os.OpenFile(reader+"/take", os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer take.Close()
	input := bufio.NewReader(take)
	for waiting := true; waiting; {
		if stop.Err() != nil {
			return nil
		}
		take.SetReadDeadline(time.Now().Add(500 * time.Millisecond))
		_, err = input.Peek(1)
		waiting = os.IsTimeout(err)
	}
	if err != nil && err != io.EOF { // a job may be empty
		return err
	}
	take.SetReadDeadline(time.Time{})
	job, err := io.ReadAll(input)
	if err != nil {
		return err
	}
	word := "ok"
	if err := resize(job); err != nil {
		select {
		case <-stop.Done():
			word = "release"
		case <-time.After(100 * time.Millisecond): // Ctrl-C may reach the handler's child first
			word = fmt.Sprintf("retry later %.200s", err)
		}
	}
	_, err = take.WriteString(word)
	return err
}

// Run loop in several goroutines to do several jobs at once.
func loop(stop context.Context, reader string) {
	for stop.Err() == nil {
		if err := work(stop, reader); err != nil {
			log.Print(err)
			time.Sleep(time.Second)
		}
	}
}

func main() {
	stop, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	loop(stop, os.Args[1])
}
