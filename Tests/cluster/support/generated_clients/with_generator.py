"""Uses openapi-generator's Python client: with_generator.py URL TOKEN EVENT EVENTS."""

import json
import sys

import openapi_client as daybook

url, token, event, bulk = sys.argv[1:]
client = daybook.ApiClient(daybook.Configuration(host=url, access_token=token))
audit, events, export = (
    daybook.AuditEventsFmpApi(client),
    daybook.EventsApi(client),
    daybook.ExportApi(client),
)


def post(**changes):
    body = daybook.PostApiV1AuditEventsFmpCreateRequest(**json.loads(event) | changes)
    return audit.post_api_v1_audit_events_fmp_create(body)


def search(**parameters):
    body = daybook.PostApiV1AuditEventsFmpIndexRequest(**parameters)
    return [row.to_dict()["unique_id"] for row in audit.post_api_v1_audit_events_fmp_index(body).data.results]


got = {
    "revision": post().data.revision,
    "first_search": search(),
    "bulk": events.post_v1_events(json.loads(bulk)).decode(),
    "search": search(q="id:many"),
    "replay": events.get_v1_events().decode(),
    "csv": export.get_v1_export(format="csv").decode(),
    "ndjson": export.get_v1_export(format="ndjson").decode(),
}
try:
    post(start_time="soon")
except daybook.ApiException as error:
    got["refusal"] = [error.status, error.data.code, error.data.status]
try:
    daybook.SinksApi(client).get_v1_sinks()
except daybook.ApiException as error:
    got["problem"] = [error.status, error.data.status, error.data.type]
print(json.dumps(got))
