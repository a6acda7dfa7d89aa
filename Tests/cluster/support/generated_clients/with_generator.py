"""Uses openapi-generator's Python client: with_generator.py URL TOKEN EVENT EVENTS."""

import json
import sys

import openapi_client as daybook

url, token, event, bulk = sys.argv[1:]
client = daybook.ApiClient(daybook.Configuration(host=url, access_token=token))
events, export = daybook.EventsApi(client), daybook.ExportApi(client)


def post(**changes):
    body = daybook.CreateEventRequest(**json.loads(event) | changes)
    return events.create_event(body)


def search(**parameters):
    body = daybook.SearchEventsRequest(**parameters)
    return [row.unique_id for row in events.search_events(body).data.results]


got = {
    "revision": post().data.revision,
    "first_search": search(),
    "bulk": events.post_events(json.loads(bulk)).decode(),
    "search": search(q="id:many"),
    "replay": events.replay_events().decode(),
    "csv": export.get_export(format="csv").decode(),
    "ndjson": export.get_export(format="ndjson").decode(),
}
try:
    post(start_time="soon")
except daybook.ApiException as error:
    got["refusal"] = [error.status, error.data.code, error.data.status]
try:
    daybook.SinksApi(client).get_sinks()
except daybook.ApiException as error:
    got["problem"] = [error.status, error.data.status, error.data.type]
later = {"type": "t", "title": "t", "status": 400, "detail": "d", "added": 1}
later["errors"] = [{"attr": "a", "message": "added", "detail": "d"}]
got["later"] = daybook.Problem.from_dict(later).errors[0].message
print(json.dumps(got))
