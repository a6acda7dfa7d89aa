"""Records an event and a job. While Daybook cannot be reached, they wait in this program's own folder."""

import daybook

with daybook.Client(spool="producer-spool") as client:
    event = {"script_name": "Open shop", "file_name": "Orders.fmp12", "notes": [{"outcome": "ok"}]}
    receipt = client.post(event)
    print(receipt.unique_id, "waits in the spool" if receipt.spooled else "is recorded")

    with client.run("Import orders", file="Orders.fmp12") as run:
        orders = ["A-17", "A-18", "A-19"]  # Your job goes here. An exception records the run as failed.
        run.note({"rows": len(orders)})
