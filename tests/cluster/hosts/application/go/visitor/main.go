// visitor ADDRESS SITE FILE: while the file exists, and for at most 20 minutes, sends ten writes and ten requests that need no store
// each second. It prints the path, the number and the status of each.
package main

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"sync"
	"time"
)

func post(client *http.Client, path string, number int) (int, error) {
	request, err := http.NewRequest("POST", fmt.Sprintf("https://%s%s?%d", os.Args[1], path, number), nil)
	if err != nil {
		return 0, err
	}
	request.Host = os.Args[2]
	response, err := client.Do(request)
	if err != nil {
		return 0, err
	}
	defer response.Body.Close()
	_, err = io.Copy(io.Discard, response.Body)
	return response.StatusCode, err
}

func main() {
	transport := &http.Transport{TLSClientConfig: &tls.Config{ServerName: os.Args[2]}, MaxIdleConnsPerHost: 64}
	client := &http.Client{Transport: transport, Timeout: time.Minute}
	var all sync.WaitGroup
	for number := 0; number < 12000; number++ {
		if _, err := os.Stat(os.Args[3]); err != nil {
			break
		}
		for _, path := range []string{"/v1/models", "/v1/write"} {
			all.Add(1)
			go func(path string, number int) {
				defer all.Done()
				if status, err := post(client, path, number); err != nil {
					fmt.Println(path, number, err)
				} else {
					fmt.Println(path, number, status)
				}
			}(path, number)
		}
		time.Sleep(100 * time.Millisecond)
	}
	all.Wait()
}
