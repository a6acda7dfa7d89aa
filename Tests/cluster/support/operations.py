"""Events with many revisions, and their history."""

from support.wire import event


def revision(number, turn):
    return event(f"id-{number}", notes=[f"turn {turn} of id-{number}", "x" * 300])


def history(cluster, unique_id):
    return cluster.run("history", "--json", unique_id).rows
