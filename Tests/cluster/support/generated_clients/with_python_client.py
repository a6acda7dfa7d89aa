"""Uses the client of openapi-python-client: with_python_client.py URL TOKEN EVENT EVENTS."""

import json
import sys

from daybook_client import AuthenticatedClient, models
from daybook_client.api.audit_events_fmp import post_api_v1_audit_events_fmp_create as create
from daybook_client.api.audit_events_fmp import post_api_v1_audit_events_fmp_index as index
from daybook_client.api.events import get_v1_events, post_v1_events
from daybook_client.api.export import get_v1_export
from daybook_client.api.sinks import get_v1_sinks

url, token, event, bulk = sys.argv[1:]
client = AuthenticatedClient(url, token, raise_on_unexpected_status=True)


def post(**changes):
    body = models.PostApiV1AuditEventsFmpCreateBody(**json.loads(event) | changes)
    return create.sync_detailed(client=client, body=body)


def search(**parameters):
    body = models.PostApiV1AuditEventsFmpIndexBody(**parameters)
    return [row.unique_id for row in index.sync(client=client, body=body).data.results]


items = [models.PostV1EventsJsonBodyItem.from_dict(item) for item in json.loads(bulk)]
got = {
    "revision": post().parsed.data.revision,
    "first_search": search(),
    "bulk": post_v1_events.sync(client=client, body=items),
    "search": search(q="id:many"),
    "replay": get_v1_events.sync(client=client),
    "csv": get_v1_export.sync(client=client, format_=models.GetV1ExportFormat.CSV),
    "ndjson": get_v1_export.sync(client=client, format_=models.GetV1ExportFormat.NDJSON),
}
refusal = post(start_time="soon")
got["refusal"] = [refusal.status_code, refusal.parsed.code, refusal.parsed.status]
problem = get_v1_sinks.sync_detailed(client=client)
got["problem"] = [problem.status_code, problem.parsed.status, problem.parsed.type_]
print(json.dumps(got))
