"""Uses the client of openapi-python-client: with_python_client.py URL TOKEN EVENT EVENTS."""

import json
import sys

from daybook_client import AuthenticatedClient, models
from daybook_client.api.events import create_event, post_events, replay_events, search_events
from daybook_client.api.export import get_export
from daybook_client.api.sinks import get_sinks

url, token, event, bulk = sys.argv[1:]
client = AuthenticatedClient(url, token, raise_on_unexpected_status=True)


def post(**changes):
    body = models.CreateEventBody(**json.loads(event) | changes)
    return create_event.sync_detailed(client=client, body=body)


def search(**parameters):
    body = models.SearchEventsBody(**parameters)
    return [row.unique_id for row in search_events.sync(client=client, body=body).data.results]


items = [models.PostEventsJsonBodyItem.from_dict(item) for item in json.loads(bulk)]
got = {
    "revision": post().parsed.data.revision,
    "first_search": search(),
    "bulk": post_events.sync(client=client, body=items),
    "search": search(q="id:many"),
    "replay": replay_events.sync(client=client),
    "csv": get_export.sync(client=client, format_=models.GetExportFormat.CSV),
    "ndjson": get_export.sync(client=client, format_=models.GetExportFormat.NDJSON),
}
refusal = post(start_time="soon")
got["refusal"] = [refusal.status_code, refusal.parsed.code, refusal.parsed.status]
problem = get_sinks.sync_detailed(client=client)
got["problem"] = [problem.status_code, problem.parsed.status, problem.parsed.type_]
later = {"type": "t", "title": "t", "status": 400, "detail": "d", "added": 1}
later["errors"] = [{"attr": "a", "message": "added", "detail": "d"}]
got["later"] = models.Problem.from_dict(later).errors[0].message
print(json.dumps(got))
