// Takes the place of the example's gateway. It uses the generated variables with lib/pq, redigo and nats.go, and its /health answers 503
// unless all three stores respond within a second, so a switchover makes every instance unready at once.
package main

import (
	"database/sql"
	"fmt"
	"log"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/gomodule/redigo/redis"
	_ "github.com/lib/pq"
	"github.com/nats-io/nats.go"
)

type gateway struct {
	database *sql.DB
	queue    *nats.Conn
}

// Any member of Redis Cluster will do.
func pingRedis() (err error) {
	for _, address := range strings.Split(os.Getenv("REDIS_ADDRS"), ",") {
		var connection redis.Conn
		password, timeout := redis.DialPassword(os.Getenv("REDIS_PASSWORD")), redis.DialConnectTimeout(300*time.Millisecond)
		if connection, err = redis.Dial("tcp", address, password, timeout); err == nil {
			return connection.Close()
		}
	}
	return err
}

func (own gateway) check() error {
	if _, err := own.database.Exec("SELECT 1"); err != nil {
		return err
	}
	if err := pingRedis(); err != nil {
		return err
	}
	return own.queue.Flush()
}

func (own gateway) health(response http.ResponseWriter, _ *http.Request) {
	checked := make(chan error, 1)
	go func() { checked <- own.check() }()
	err := os.ErrDeadlineExceeded
	select {
	case err = <-checked:
	case <-time.After(time.Second):
	}
	if err != nil {
		log.Println("unready:", err)
		http.Error(response, err.Error(), http.StatusServiceUnavailable)
	}
}

func (own gateway) write(response http.ResponseWriter, request *http.Request) {
	if _, err := own.database.Exec("INSERT INTO writes VALUES ($1)", request.URL.RawQuery); err != nil {
		http.Error(response, err.Error(), http.StatusInternalServerError)
	}
}

// stream is a model that sends a word, and is then silent for 45 s.
func stream(response http.ResponseWriter, _ *http.Request) {
	response.Header().Set("Content-Type", "text/event-stream")
	fmt.Fprint(response, "data: Well\n\n")
	response.(http.Flusher).Flush()
	time.Sleep(45 * time.Second)
	fmt.Fprint(response, "data: [DONE]\n\n")
}

func main() {
	database, err := sql.Open("postgres", os.Getenv("PG_DSN"))
	if err != nil {
		log.Fatal(err)
	}
	// As `spec/system.rs` declares.
	database.SetMaxOpenConns(4)
	queue, err := nats.Connect(os.Getenv("NATS_URL"), nats.MaxReconnects(-1))
	if err != nil {
		log.Fatal(err)
	}
	own := gateway{database, queue}
	http.HandleFunc("/health", own.health)
	http.HandleFunc("/v1/write", own.write)
	http.HandleFunc("/v1/stream", stream)
	http.HandleFunc("/v1/models", func(response http.ResponseWriter, _ *http.Request) { fmt.Fprintln(response, "none") })
	log.Fatal(http.ListenAndServe(":"+os.Getenv("PORT"), nil))
}
