// Carries out a plan of threads_plan.py in Go, whose runtime also puts each open file into its own epoll.
package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"sort"
	"strings"
	"sync"
	"syscall"
)

type step struct {
	Number, Flags   int
	Way, Path, Text string
	Held            bool
}

var (
	plan struct {
		Limit      int
		Threads    [][]step
		Busy, Last []step
	}
	epoll int
	held  []*os.File
)

func must(err error) {
	if err != nil {
		panic(err)
	}
}

// File.Read would wait after EAGAIN.
func read(fd int) ([]byte, error) {
	data := make([]byte, plan.Limit)
	for {
		size, err := syscall.Read(fd, data)
		if err == nil {
			return data[:size], nil
		} else if err != syscall.EINTR {
			return nil, err
		}
	}
}

// The kernel makes the copy, so that a failed read is EFAULT and not SIGBUS.
func mapped(file *os.File, fd int) ([]byte, error) {
	status, err := file.Stat()
	if err != nil || status.Size() == 0 {
		return nil, err
	}
	size := int(status.Size())
	if size > plan.Limit {
		size = plan.Limit
	}
	view, err := syscall.Mmap(fd, 0, size, syscall.PROT_READ, syscall.MAP_PRIVATE)
	if err != nil {
		return nil, err
	}
	defer syscall.Munmap(view)
	scratch, err := os.CreateTemp(".", "copy")
	must(err)
	defer scratch.Close()
	must(os.Remove(scratch.Name()))
	if _, err = scratch.WriteAt(view, 0); err != nil {
		return nil, err
	}
	return read(int(scratch.Fd()))
}

func use(way string, file *os.File, fd int) ([]byte, error) {
	switch way {
	case "write":
		return nil, nil
	case "list":
		names, err := file.Readdirnames(0)
		sort.Strings(names)
		return []byte(strings.Join(names, " ")), err
	case "map":
		return mapped(file, fd)
	case "poll":
		must(syscall.EpollCtl(epoll, syscall.EPOLL_CTL_ADD, fd, &syscall.EpollEvent{Events: syscall.EPOLLIN}))
		syscall.EpollWait(epoll, make([]syscall.EpollEvent, 8), 1)
		must(syscall.EpollCtl(epoll, syscall.EPOLL_CTL_DEL, fd, nil))
	case "fork":
		must(exec.Command("/bin/true").Run()) // its execve closes all files of all threads
	}
	return read(fd)
}

func perform(one step) (data []byte, err error) {
	if one.Way == "link" {
		target, err := os.Readlink(one.Path)
		return []byte(target), err
	}
	file, err := os.OpenFile(one.Path, one.Flags, 0o644)
	if err != nil {
		return nil, err
	}
	raw, err := file.SyscallConn()
	must(err)
	must(raw.Control(func(fd uintptr) { data, err = use(one.Way, file, int(fd)) }))
	if err == nil && one.Text != "" {
		_, err = file.WriteString(one.Text)
	}
	if one.Held {
		held = append(held, file)
	} else if closing := file.Close(); err == nil {
		err = closing
	}
	return data, err
}

func work(steps []step) {
	for _, one := range steps {
		var code syscall.Errno
		data, err := perform(one)
		if !errors.As(err, &code) {
			must(err)
		}
		if one.Number != 0 {
			fmt.Printf("%d %d %x\n", one.Number, code, data)
		}
	}
}

// So that another thread than the first calls execve.
func init() { runtime.LockOSThread() }

func main() {
	text, err := os.ReadFile(os.Args[1])
	must(err)
	must(json.Unmarshal(text, &plan))
	epoll, err = syscall.EpollCreate1(syscall.EPOLL_CLOEXEC)
	must(err)
	for _, one := range plan.Busy {
		go func(one step) {
			for {
				perform(one)
			}
		}(one)
	}
	var workers sync.WaitGroup
	for _, steps := range plan.Threads {
		workers.Add(1)
		go func(steps []step) {
			work(steps)
			workers.Done()
		}(steps)
	}
	workers.Wait()
	go func() {
		work(plan.Last)
		must(syscall.Exec("/bin/true", []string{"true"}, nil))
	}()
	select {}
}
