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
	var event daybook.PostApiV1AuditEventsFmpCreateRequest
	check(json.Unmarshal([]byte(os.Args[3]), &event))
	var bulk []map[string]any
	check(json.Unmarshal([]byte(os.Args[4]), &bulk))

	create := client.AuditEventsFmpAPI.PostApiV1AuditEventsFmpCreate(ctx)
	search := func(body daybook.PostApiV1AuditEventsFmpIndexRequest) (ids []string) {
		index := client.AuditEventsFmpAPI.PostApiV1AuditEventsFmpIndex(ctx)
		for _, row := range must(index.PostApiV1AuditEventsFmpIndexRequest(body).Execute()).Data.Results {
			ids = append(ids, row.Event.GetUniqueId())
		}
		return ids
	}

	got := map[string]any{}
	got["revision"] = must(create.PostApiV1AuditEventsFmpCreateRequest(event).Execute()).Data.Revision
	got["first_search"] = search(daybook.PostApiV1AuditEventsFmpIndexRequest{})
	got["bulk"] = text(client.EventsAPI.PostV1Events(ctx).RequestBody(bulk).Execute())
	got["search"] = search(daybook.PostApiV1AuditEventsFmpIndexRequest{Q: daybook.PtrString("id:many")})
	got["replay"] = text(client.EventsAPI.GetV1Events(ctx).Execute())
	got["csv"] = text(client.ExportAPI.GetV1Export(ctx).Format("csv").Execute())
	got["ndjson"] = text(client.ExportAPI.GetV1Export(ctx).Format("ndjson").Execute())

	event.StartTime = "soon"
	_, response, err := create.PostApiV1AuditEventsFmpCreateRequest(event).Execute()
	refusal := err.(*daybook.GenericOpenAPIError).Model().(daybook.Refusal400)
	got["refusal"] = []any{response.StatusCode, refusal.Code, refusal.Status}
	_, response, err = client.SinksAPI.GetV1Sinks(ctx).Execute()
	problem := err.(*daybook.GenericOpenAPIError).Model().(daybook.Problem)
	got["problem"] = []any{response.StatusCode, problem.Status, problem.Type}
	check(json.NewEncoder(os.Stdout).Encode(got))
}
