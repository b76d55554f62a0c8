package store_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"strings"
)

// ask sends a request, as curl does, and returns the status and what the answer's JSON holds.
func ask(method, url, body string, headers ...string) (int, map[string]any) {
	request, err := http.NewRequest(method, url, strings.NewReader(body))
	if err != nil {
		panic(err)
	}
	for i := 0; i < len(headers); i += 2 {
		request.Header.Set(headers[i], headers[i+1])
	}
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		panic(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		panic(err)
	}
	answer := map[string]any{}
	if json.Unmarshal(text, &answer) != nil {
		answer["raw"] = string(text)
	}
	return response.StatusCode, answer
}

// A store that is used through HTTP, as docs/service.md shows it.
func Example_http() {
	s := start()
	defer s.stop()
	keys := "http://" + s.Address() + "/v1/keys"

	status, answer := ask("PUT", keys+"/name", "Ada")
	fmt.Println("put", status, answer["key"], answer["revision"])
	status, answer = ask("GET", keys+"/name", "")
	fmt.Println("get", status, answer["key"], answer["value"], answer["revision"])
	status, answer = ask("GET", keys+"/name?raw", "")
	fmt.Println("raw", status, answer["raw"])
	for _, freshness := range []string{"stale", "stale=5s", "lease"} {
		status, answer = ask("GET", keys+"/name?"+freshness, "")
		fmt.Println(freshness, status, answer["value"])
	}

	status, answer = ask("PUT", keys+"/name?revision=1", "Grace")
	fmt.Println("put on a condition", status, answer["revision"])
	status, answer = ask("PUT", keys+"/name", "Edsger", "If-Match", "1")
	refused := answer["error"].(map[string]any)
	fmt.Println("refused", status, refused["code"], refused["reason"], refused["metadata"])
	status, answer = ask("PUT", keys+"/name", "Edsger", "If-None-Match", "*")
	fmt.Println("refused", status, answer["error"].(map[string]any)["reason"])

	ask("PUT", keys+"/names/1", "\xff")
	status, answer = ask("GET", keys+"?prefix=na&limit=1", "")
	fmt.Println("list", status, len(answer["items"].([]any)), answer["revision"], answer["more"])
	status, answer = ask("GET", keys+"?prefix=na&after=name", "")
	fmt.Println("the rest", status, answer["items"], answer["more"])
	status, answer = ask("GET", keys+"?keys", "")
	fmt.Println("keys", status, answer["items"])

	status, answer = ask("DELETE", keys+"/name", "")
	fmt.Println("delete", status, answer["found"], answer["revision"])
	status, answer = ask("GET", keys+"/name", "")
	fmt.Println("get", status, answer["error"].(map[string]any)["reason"])
	status, answer = ask("GET", "http://"+s.Address()+"/health", "")
	fmt.Println("health", status, answer["status"])

	watched, err := http.Get("http://" + s.Address() + "/v1/watch?prefix=name&after=1")
	if err != nil {
		panic(err)
	}
	defer watched.Body.Close()
	for lines := json.NewDecoder(watched.Body); ; {
		var change struct {
			Key, Value, Base64 string
			Revision           int
			Deleted            bool
		}
		if err := lines.Decode(&change); err != nil {
			panic(err)
		}
		fmt.Println("watch", change)
		if change.Deleted {
			break
		}
	}
	// Output:
	// put 200 name 1
	// get 200 name Ada 1
	// raw 200 Ada
	// stale 200 Ada
	// stale=5s 200 Ada
	// lease 200 Ada
	// put on a condition 200 2
	// refused 412 FailedPrecondition MISMATCH map[revision:2]
	// refused 412 MISMATCH
	// list 200 1 3 true
	// the rest 200 [map[base64:/w== key:names/1 revision:3]] false
	// keys 200 [map[key:name revision:2] map[key:names/1 revision:3]]
	// delete 200 true 4
	// get 404 NOT_FOUND
	// health 200 SERVING
	// watch {name Grace  2 false}
	// watch {names/1  /w== 3 false}
	// watch {name   4 true}
}
