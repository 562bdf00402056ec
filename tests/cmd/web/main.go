// Command web is the application that the end-to-end tests deploy.
//
//	web serve [PORT]   responds to every request with "hello from HOSTNAME", and logs the path. The
//	                   response has the headers Path and Client: what a proxy in front of it has sent
//	web site NAME      responds with NAME and the page at $BACKEND, and finishes its requests at SIGTERM.
//	                   The header Node is $NODE
//	web peer PORT      responds by TCP and UDP with the address and the port of the client
//	web get URL        prints the response
//	web admit NAME     serves a webhook for this DNS name that rejects objects called "bad", and prints
//	                   its certificate
//	web echo           repeats the lines of standard input
//	web eat MEGABYTES  allocates this much memory and waits
//	web leak MEGABYTES allocates 50 MB each second until it has this much, and waits
package main

import (
	"bufio"
	"fmt"
	"io"
	"log"
	"net/http"
	"os"
	"strconv"
	"time"
)

func main() {
	if err := run(os.Args[1:]); err != nil {
		log.Fatalf("web: %v", err)
	}
}

func run(args []string) error {
	command, operand := "serve", "8080"
	if len(args) > 0 {
		command = args[0]
	}
	if len(args) > 1 {
		operand = args[1]
	}
	switch command {
	case "serve":
		return serve(operand)
	case "site":
		return serveSite(operand)
	case "peer":
		return servePeer(operand)
	case "get":
		return get(operand)
	case "admit":
		return admit(operand)
	case "echo":
		lines := bufio.NewScanner(os.Stdin)
		for lines.Scan() {
			fmt.Println("you said:", lines.Text())
		}
		return lines.Err()
	case "eat":
		return eat(operand)
	case "leak":
		return leak(operand)
	}
	return fmt.Errorf("unknown command %q", command)
}

func serve(port string) error {
	name, err := os.Hostname()
	if err != nil {
		return fmt.Errorf("get host name: %w", err)
	}
	fmt.Println("listening on port", port)
	return http.ListenAndServe(":"+port, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Println("asked for", r.URL.Path)
		w.Header().Set("Path", r.URL.Path)
		w.Header().Set("Client", r.Header.Get("X-Forwarded-For"))
		_, _ = fmt.Fprintln(w, "hello from", name) // fails if the client has disconnected
	}))
}

func get(url string) error {
	client := http.Client{Timeout: 5 * time.Second}
	resp, err := client.Get(url)
	if err != nil {
		return err
	}
	defer func() { _ = resp.Body.Close() }()
	if resp.StatusCode != http.StatusOK {
		return fmt.Errorf("get %s: %s", url, resp.Status)
	}
	_, err = io.Copy(os.Stdout, resp.Body)
	return err
}

// eat writes to every page, because the kernel allocates only those.
func eat(megabytes string) error {
	n, err := strconv.Atoi(megabytes)
	if err != nil {
		return fmt.Errorf("%q is not a number of megabytes", megabytes)
	}
	eaten := make([]byte, n<<20)
	for i := 0; i < len(eaten); i += 4096 {
		eaten[i] = 1
	}
	fmt.Println("ate", n, "megabytes")
	select {}
}
