// Worker takes jobs from a queue, one at a time, until SIGTERM or SIGINT. ../../README.md describes the environment.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

const limit = time.Hour // a handler that takes longer has failed

var (
	urls     = strings.Split(os.Getenv("CLOG_URLS"), ",") // the first one is in use
	reader   = "/v1/logs/" + os.Getenv("CLOG_LOG") + "/readers/" + os.Getenv("CLOG_READER") + "/"
	config   = &tls.Config{RootCAs: x509.NewCertPool()}
	client   = http.Client{Transport: &http.Transport{TLSClientConfig: config}}
	patience = 1 // how many more tries a token or certificate may fail
)

// handle is where your work goes. A job can come twice, so make it safe to repeat.
func handle(job []byte) error {
	if len(job) == 0 {
		return errors.New("the job is empty")
	}
	_, err := os.Stdout.Write(job)
	return err
}

func must[T any](value T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return value
}

// deny ends the program. It tries once more, since the token may just have been replaced, and longer if it has worked.
func deny(err error) {
	if patience--; patience < 0 {
		log.Fatal(err)
	}
	log.Print(err)
	time.Sleep(time.Second / 2)
}

// post makes one try. If that is worth repeating, the status is 0, and the next try goes to the next member.
func post(path string, body []byte, wait time.Duration) (status int, receipt string, data []byte) {
	token, err := os.ReadFile(os.Getenv("CLOG_TOKEN_FILE")) // each time, so that you can replace it
	if err != nil {
		deny(err)
		return 0, "", nil
	}
	request := must(http.NewRequest("POST", urls[0]+reader+path, bytes.NewReader(body)))
	if request.URL.Scheme != "https" {
		log.Fatalf("invalid URL '%s' in CLOG_URLS: expected https://HOST:PORT", urls[0])
	}
	request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	request.Header.Set("Content-Type", "application/json")
	client.Timeout = wait
	answer, err := client.Do(request)
	if err == nil {
		status = answer.StatusCode
		data, err = io.ReadAll(answer.Body)
		answer.Body.Close()
	}
	switch {
	case err != nil && strings.Contains(err.Error(), "x509:"):
		deny(err)
	case err != nil:
		log.Print(err)
	case status == 401:
		deny(fmt.Errorf("%s: 401 %s", urls[0], data))
	case status < 300 || status == 409 && strings.Contains(path, "receipt="):
		patience = 20
		return status, answer.Header.Get("Clog-Receipt"), data
	case status < 500 && status != 408 && status != 429:
		log.Fatalf("%s: %d %s", urls[0], status, data)
	default:
		log.Printf("%s: %d %s", urls[0], status, data)
	}
	urls = append(urls[1:], urls[0])
	return 0, "", nil
}

// say sends a receipt to the members in turn, while goOn is true. The job's lease is at the member that answered
// last, and outlasts that member by only 3 s. So the first round leaves a silent member after a second.
func say(path string, body []byte, goOn func() bool) (status int) {
	for tries, wait := 1, time.Second; ; tries++ {
		if status, _, _ = post(path, body, wait); status != 0 || !goOn() {
			return status
		}
		if tries%len(urls) == 0 {
			time.Sleep(time.Second / 2)
			wait = 2 * time.Second // for a slow link
		}
	}
}

// run calls the handler, and renews the job's lease meanwhile.
func run(job []byte, receipt string) error {
	done, start := make(chan error, 1), time.Now()
	go func() { done <- handle(job) }()
	for {
		select {
		case err := <-done:
			return err
		case <-time.After(time.Second / 2):
		}
		if time.Since(start) > limit && len(done) == 0 {
			return fmt.Errorf("the handler did not finish within %v", limit)
		}
		say("working?receipt="+receipt, nil, func() bool { return len(done) == 0 })
	}
}

func main() {
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("CLOG_CA_FILE"))))
	stop, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	for stop.Err() == nil {
		status, receipt, job := post("take?wait=2s", nil, 15*time.Second) // a short wait, because a stop lets it finish
		if status == 0 {
			time.Sleep(time.Second)
		}
		if status != 200 {
			continue
		}
		result, details := "ok", []byte(nil)
		if err := run(job, receipt); err != nil {
			result, details = "retry", must(json.Marshal(map[string]string{"reason": err.Error()}))
		}
		// 409 means that the lease has ended, or that an earlier try got through.
		start := time.Now()
		goOn := func() bool { return stop.Err() == nil || time.Since(start) < 2*time.Minute }
		if say(result+"?receipt="+receipt, details, goOn) != 204 {
			log.Print("the job's result was not confirmed, so it may come again")
		}
	}
}
