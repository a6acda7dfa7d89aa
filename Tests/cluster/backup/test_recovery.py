"""The recovery in docs/guides/restore.md: three hosts, and MinIO with Object Lock."""

import json
from types import SimpleNamespace
from xml.etree import ElementTree as ET

import pytest
from support.bucket_guide import BUCKET, LOAD, create_locked_bucket, write_settings
from support.buckets import s3_server
from support.guides import guide, replaced
from support.harness import until
from support.loopback_site import HOSTS, Site
from support.ports import allocate
from support.wire import event


@pytest.fixture(scope="class")
def store(scratch):
    with s3_server(scratch) as running:
        yield running


@pytest.fixture(scope="class")
def site(scratch):
    site = Site(scratch, allocate(10), {})
    with site.servers:
        yield site


@pytest.fixture(scope="class")
def story():
    """The events that the newest backup must have, and each object's version before the incident."""
    return SimpleNamespace(expected=None, versions=None, copy=None)


def step(words):
    """A block of the page, for a cluster from `daybook setup`."""
    pages = ("docs/reference/backups.md", "restore#from-earlier-versions-of-a-bucket")
    block = guide(words, pages).replace("/var/lib/daybook/admin-token", "setup/admin-token")
    return block.replace("http://127.0.0.1:7400", "--cacert setup/ca.pem https://db1.example.com:7400")


def set_up_upload(site):
    site.run("ssh root@db3.example.com 'cat >> /etc/daybook/backup.conf; systemctl start daybook-backup' < bucket.env")


def client(host, token="setup/admin-token"):
    return f"--to https://{host}:7400 --ca setup/ca.pem --token-file {token}"


def until_done(site, script):
    until(lambda: site.attempt(script).returncode == 0, 120, script, 0.2)


def append(site, host, names):
    (site.desk / "events.ndjson").write_text("".join(json.dumps(event(name)) + "\n" for name in names))
    site.run(f"daybook append events.ndjson {client(host, 'token')}")


def rows(site, host):
    site.run(f"daybook replay --resource all {client(host)} > rows")
    found = [json.loads(line) for line in (site.desk / "rows").read_text().splitlines()]
    return [{name: value for name, value in row.items() if name != "written_by_name"} for row in found]


def until_serving(site, status):
    for host in HOSTS:
        until_done(site, status.replace("db1.example.com", host))


def current_versions(store):
    listing = ET.fromstring(store.call("GET", f"/{BUCKET}", {"versions": ""}))
    current = [each for each in listing.iterfind("{*}Version") if each.findtext("{*}IsLatest") == "true"]
    return {each.findtext("{*}Key"): each.findtext("{*}VersionId") for each in current}


class TestRecoveryGuide:
    def test_the_guide_sends_each_backup_to_a_locked_bucket(self, site, store, story):
        site.run(guide("setup --hosts db1"))
        for host in HOSTS:
            site.run(guide("scp setup/db1.example.com.tar").replace("db1.example.com", host))
        until_serving(site, guide("status --to https://db1"))
        site.run(f"daybook token create --application planox2 --out token {client('db1.example.com')}")
        append(site, "db1.example.com", [f"monday-{number}" for number in range(300)])
        until_done(site, step("-o log.vkey"))
        until_done(site, step("-o log.vkey").replace("log.vkey", "note").replace("/vkey", "/checkpoint"))
        site.run(guide("scp backup-token"))
        site.run(write_settings(store) + create_locked_bucket())
        set_up_upload(site)
        append(site, "db2.example.com", [f"tuesday-{number}" for number in range(300)])
        story.expected = rows(site, "db3.example.com")
        site.run("ssh root@db3.example.com 'systemctl start daybook-backup'")
        story.versions = current_versions(store)
        said = site.attempt(LOAD + 'daybook doctor "$BACKUP_DIRECTORY"').stdout
        assert "has no keys" in said and "lifecycle" not in said and "keeps deleted" not in said, said

    def test_the_key_of_the_owner_can_hide_the_objects_but_not_remove_them(self, site, store, story):
        for key, version in story.versions.items():
            store.call("PUT", f"/{BUCKET}/{key}", body=b"garbage")
            store.call("DELETE", f"/{BUCKET}/{key}")
            status, body = store.ask("DELETE", f"/{BUCKET}/{key}", {"versionId": version})
            assert status >= 400 and b"WORM protected" in body, body
        assert "has no backup" in site.attempt(LOAD + step("--key")).stdout

    def test_three_new_hosts_serve_all_events_from_the_bucket_alone(self, site, store, story):
        # The application keeps its token.
        saved = {name: (site.desk / name).read_bytes() for name in ("bucket.env", "log.vkey", "token")}
        site.replace_everything()
        story.copy = store.bucket()
        for key, version in story.versions.items():
            content = store.call("GET", f"/{BUCKET}/{key}", {"versionId": version})
            store.call("PUT", f"/{story.copy.name}/{key}", body=content)
        for name, contents in saved.items():
            (site.desk / name).write_bytes(contents.replace(BUCKET.encode(), story.copy.name.encode()))
        output = site.run(LOAD + step("--key"))
        assert "No file is damaged" in output and "are those that daybook/" in output, output
        output = site.run(LOAD + replaced(guide("setup --restore"), {"backup.tar": "$BACKUP_DIRECTORY"}))
        assert "Not restored" in output, output
        site.run(guide("restored.tar"))
        until_serving(site, guide("status --to https://db1"))
        for host in HOSTS:
            found = rows(site, host)
            assert found[: len(story.expected)] == story.expected, f"the events at {host}"
            assert found[len(story.expected)]["action"] == "cluster-restored"
        append(site, "db3.example.com", ["tuesday-7", "wednesday"])
        names = [row.get("unique_id") for row in rows(site, "db1.example.com")]
        assert (names.count("tuesday-7"), names.count("wednesday")) == (1, 1), (
            "a repeated event and a new one"
        )

    def test_the_new_cluster_is_backed_up_to_the_same_bucket(self, site, story):
        site.run(guide("scp backup-token"))
        set_up_upload(site)
        assert len({key.split("/")[1] for key in story.copy.keys("backups/")}) == 2
        site.run(guide("daybook verify", "backup"))
