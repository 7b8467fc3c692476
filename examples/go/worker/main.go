// Worker takes jobs from a queue, one at a time, until SIGTERM or SIGINT. ../../README.md describes the environment.
package main

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"io"
	"log"
	"net/http"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"time"
)

var (
	urls   = strings.Split(os.Getenv("CLOG_URLS"), ",") // the first one is in use
	reader = "/v1/logs/" + os.Getenv("CLOG_LOG") + "/readers/" + os.Getenv("CLOG_READER") + "/"
	config = &tls.Config{RootCAs: x509.NewCertPool()}
	client = http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{TLSClientConfig: config}}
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

// post tries the members in turn. The status is 0 if all tries failed.
func post(path string, body []byte, tries int) (status int, receipt string, data []byte) {
	for ; tries > 0; tries-- {
		token := must(os.ReadFile(os.Getenv("CLOG_TOKEN_FILE"))) // each time, so that you can replace it
		request := must(http.NewRequest("POST", urls[0]+reader+path, bytes.NewReader(body)))
		if request.URL.Scheme != "https" {
			log.Fatalf("invalid URL '%s' in CLOG_URLS: expected https://HOST:PORT", urls[0])
		}
		request.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
		request.Header.Set("Content-Type", "application/json")
		answer, err := client.Do(request)
		if err == nil {
			status = answer.StatusCode
			data, err = io.ReadAll(answer.Body)
			answer.Body.Close()
		}
		switch {
		case err != nil && strings.Contains(err.Error(), "x509:"):
			log.Fatal(err)
		case err != nil:
			log.Print(err)
		case status < 300 || status == 409 && strings.Contains(path, "receipt="):
			return status, answer.Header.Get("Clog-Receipt"), data
		case status < 500 && status != 408 && status != 429:
			log.Fatalf("%s: %d %s", urls[0], status, data)
		default:
			log.Printf("%s: %d %s", urls[0], status, data)
		}
		urls = append(urls[1:], urls[0])
		time.Sleep(time.Second)
	}
	return 0, "", nil
}

func main() {
	config.RootCAs.AppendCertsFromPEM(must(os.ReadFile(os.Getenv("CLOG_CA_FILE"))))
	stop, _ := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	for stop.Err() == nil {
		status, receipt, job := post("take?wait=2s", nil, 1) // a short wait, because a stop lets it finish
		if status != 200 {
			continue
		}
		result, details := "ok", []byte(nil)
		if err := handle(job); err != nil {
			result, details = "retry", must(json.Marshal(map[string]string{"reason": err.Error()}))
		}
		// Any member accepts the receipt. 409 means that the lease has ended, or that an earlier try got through.
		if status, _, _ := post(result+"?receipt="+receipt, details, 10); status != 204 {
			log.Print("the job's result was not confirmed, so it may come again")
		}
	}
}
