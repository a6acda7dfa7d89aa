// Uses openapi-generator's Go client: with_generator URL TOKEN EVENT EVENTS.
package main

import (
	"context"
	"encoding/json"
	"io"
	"log"
	"net/http"
	"os"

	"daybook"
)

func check(err error) {
	if err != nil {
		log.Panic(err)
	}
}

func must[T any](value T, _ *http.Response, err error) T {
	check(err)
	return value
}

func text(file *os.File, _ *http.Response, err error) string {
	check(err)
	content, err := io.ReadAll(file)
	check(err)
	return string(content)
}

func main() {
	configuration := daybook.NewConfiguration()
	configuration.Servers[0].URL = os.Args[1]
	client := daybook.NewAPIClient(configuration)
	ctx := context.WithValue(context.Background(), daybook.ContextAccessToken, os.Args[2])
	var event daybook.CreateEventRequest
	check(json.Unmarshal([]byte(os.Args[3]), &event))
	var bulk []map[string]any
	check(json.Unmarshal([]byte(os.Args[4]), &bulk))

	create := client.EventsAPI.CreateEvent(ctx)
	search := func(body daybook.SearchEventsRequest) (ids []string) {
		index := client.EventsAPI.SearchEvents(ctx)
		for _, row := range must(index.SearchEventsRequest(body).Execute()).Data.Results {
			ids = append(ids, row.GetUniqueId())
		}
		return ids
	}

	got := map[string]any{}
	got["revision"] = must(create.CreateEventRequest(event).Execute()).Data.Revision
	got["first_search"] = search(daybook.SearchEventsRequest{})
	got["bulk"] = text(client.EventsAPI.PostEvents(ctx).RequestBody(bulk).Execute())
	got["search"] = search(daybook.SearchEventsRequest{Q: daybook.PtrString("id:many")})
	got["replay"] = text(client.EventsAPI.ReplayEvents(ctx).Execute())
	got["csv"] = text(client.ExportAPI.GetExport(ctx).Format("csv").Execute())
	got["ndjson"] = text(client.ExportAPI.GetExport(ctx).Format("ndjson").Execute())

	event.StartTime = "soon"
	_, response, err := create.CreateEventRequest(event).Execute()
	refusal := err.(*daybook.GenericOpenAPIError).Model().(daybook.Refusal400)
	got["refusal"] = []any{response.StatusCode, refusal.Code, refusal.Status}
	_, response, err = client.SinksAPI.GetSinks(ctx).Execute()
	problem := err.(*daybook.GenericOpenAPIError).Model().(daybook.Problem)
	got["problem"] = []any{response.StatusCode, problem.Status, problem.Type}
	var later daybook.Problem
	check(json.Unmarshal([]byte(`{"type":"t","title":"t","status":400,"detail":"d","added":1,
		"errors":[{"attr":"a","message":"added","detail":"d"}]}`), &later))
	got["later"] = later.Errors[0].Message
	check(json.NewEncoder(os.Stdout).Encode(got))
}
