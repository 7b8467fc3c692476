// Goroutines that use the folders `keys` and `other`, as the threads of threads.py do.
package main

import (
	"fmt"
	"io"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"syscall"
	"time"
)

const turns = 5

func check(err error) {
	if err != nil {
		panic(err)
	}
}

func must[T any](value T, err error) T {
	check(err)
	return value
}

func together(work func(int)) {
	var group sync.WaitGroup
	for i := 0; i < 4; i++ {
		group.Add(1)
		go func(i int) {
			defer group.Done()
			work(i)
		}(i)
	}
	group.Wait()
}

func write() {
	var files [4]*os.File
	names := []string{"a", "b", "c", "d"}
	together(func(i int) { files[i] = must(os.Create("keys/" + names[i])) })
	together(func(i int) {
		must(files[i].WriteString("one\n"))
		check(exec.Command("true").Run())
	})
	must(os.ReadFile("pause"))
	together(func(i int) { must(files[i].WriteString(names[i])) })
	together(func(i int) { check(files[i].Close()) })
	for _, name := range names {
		fmt.Printf("%q\n", must(os.ReadFile("other/"+name)))
	}
}

func following(value []byte, pauses bool) []byte {
	number := must(strconv.Atoi(strings.TrimSpace(string(value))))
	if pauses && number == 9 {
		must(os.ReadFile("pause"))
	}
	return []byte(fmt.Sprintln(number + 1))
}

// Each of these tries to add one, and says whether it has.

func locked(path string) bool {
	file := must(os.OpenFile(path, os.O_RDWR, 0))
	err := syscall.Flock(int(file.Fd()), syscall.LOCK_EX)
	if err != syscall.EINTR {
		check(err)
		must(file.WriteAt(following(must(io.ReadAll(file)), true), 0))
	}
	check(file.Close())
	return err == nil
}

func lockfile(path string) bool {
	file, err := os.OpenFile(path+".lock", os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if os.IsExist(err) {
		return false
	}
	check(err)
	must(file.Write(following(must(os.ReadFile(path)), true)))
	check(file.Close())
	check(os.Rename(path+".lock", path))
	return true
}

func compare(path string) bool {
	file, version := must(os.Open(path)), make([]byte, 32)
	defer file.Close()
	value := following(must(io.ReadAll(file)), false)
	size, err := syscall.Getxattr(fmt.Sprint("/proc/self/fd/", file.Fd()), "user.clog.offset", version)
	if err == nil {
		err = os.WriteFile(path+"@"+string(version[:size]), value, 0o644)
	}
	if !os.IsExist(err) && err != syscall.EINTR {
		check(err)
	}
	return err == nil
}

func main() {
	if os.Args[1] == "write" {
		write()
		return
	}
	add := map[string]func(string) bool{"locked": locked, "lockfile": lockfile, "compare": compare}[os.Args[1]]
	together(func(i int) {
		for turn := 0; turn < turns; turn++ {
			for tries := 0; !add([]string{"keys/n", "other/n"}[i%2]); tries++ {
				<-time.After(time.Duration(5*tries) * time.Millisecond)
			}
		}
	})
}
