// Producer appends each line of stdin as one record, and prints "ID OFFSET". The line's first word is its id.
// ../../README.md describes the environment.
package main

import (
	"bufio"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"regexp"
	"strings"
	"syscall"
	"time"
)

var (
	urls      = strings.Split(os.Getenv("CLOG_URLS"), ",") // the first one is in use
	records   = "/v1/logs/" + os.Getenv("CLOG_LOG") + "/records"
	config    = &tls.Config{RootCAs: x509.NewCertPool()}
	client    = http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{TLSClientConfig: config}}
	firstWord = regexp.MustCompile(`^\x{feff}?([\w.:-]+)[ \t\r\n]`)
	patience  = 1 // how many more tries a token or certificate may fail
)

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
}

// produce tries the members in turn. The id makes that safe, even if an earlier try was committed.
func produce(id, record string) uint64 {
	// Two minutes are well inside the five for which the cluster remembers an id.
	for start := time.Now(); time.Since(start) < 2*time.Minute; time.Sleep(time.Second) {
		token, err := os.ReadFile(os.Getenv("CLOG_TOKEN_FILE")) // each time, so that you can replace it
		if err != nil {
			deny(err)
			continue
		}
		request := must(http.NewRequest("POST", urls[0]+records, strings.NewReader(record)))
		if request.URL.Scheme != "https" {
			log.Fatalf("invalid URL '%s' in CLOG_URLS: expected https://HOST:PORT", urls[0])
		}
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
		request.Header.Set("Idempotency-Key", id)
		request.Header.Set("Content-Type", "application/octet-stream")
		answer, err := client.Do(request)
		var body []byte
		if err == nil {
			body, err = io.ReadAll(answer.Body)
			answer.Body.Close()
		}
		switch {
		case err != nil && strings.Contains(err.Error(), "x509:"):
			deny(err)
		case err != nil:
			log.Print(err)
		case answer.StatusCode == 401:
			deny(fmt.Errorf("cannot append '%s': 401 %s", id, body))
		case answer.StatusCode == 201:
			patience = 10
			if answer.Header.Get("Clog-Id-Window") == "" {
				log.Printf("WARNING: ids are off in this cluster, so a retry can duplicate '%s'", id)
			}
			var appended struct{ Offset uint64 }
			err := json.Unmarshal(body, &appended)
			return must(appended.Offset, err)
		case answer.StatusCode < 500 && answer.StatusCode != 408 && answer.StatusCode != 429:
			log.Fatalf("cannot append '%s': %d %s", id, answer.StatusCode, body)
		default:
			log.Printf("%s: %d %s", urls[0], answer.StatusCode, body)
		}
		urls = append(urls[1:], urls[0])
	}
	log.Fatalf("gave up on '%s' after two minutes; it may or may not be in the log", id)
	return 0
}

func main() {
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("CLOG_CA_FILE"))))
	stop, lines := make(chan os.Signal, 1), make(chan string)
	signal.Notify(stop, syscall.SIGTERM, syscall.SIGINT)
	input := bufio.NewReader(os.Stdin) // a Scanner would drop carriage returns
	for len(stop) == 0 {
		go func() { // so that a signal ends the wait for input
			line, err := input.ReadString('\n')
			if err != nil && err != io.EOF {
				log.Fatal(err)
			}
			lines <- line
		}()
		select {
		case <-stop:
			return
		case line := <-lines:
			if line == "" {
				return
			}
			line = strings.TrimSuffix(line, "\n") + "\n"
			word := firstWord.FindStringSubmatch(line)
			if word == nil {
				log.Fatal("invalid line: expected an id of letters, digits and _.:- as its first word")
			}
			fmt.Println(word[1], produce(word[1], line))
		}
	}
}
