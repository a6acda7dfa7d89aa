"""The recovery in docs/reference/backups.md: three hosts, real rclone, and MinIO with Object Lock."""

import datetime
import json
import re
import shlex
from types import SimpleNamespace

import pytest
from support.guides import guide
from support.harness import until
from support.loopback_site import HOSTS, Site
from support.minio import PATH, minio_server
from support.ports import allocate
from support.wire import event

BUCKET = "offsite:daybook-backups"
RCLONE = "rclone --config rclone.conf --retries 1 --low-level-retries 1"


@pytest.fixture(scope="class")
def site(scratch):
    with minio_server(scratch) as account:
        site = Site(scratch, allocate(10), {**account, "PATH": PATH, "AWS_EC2_METADATA_DISABLED": "true"})
        with site.servers:
            yield site


@pytest.fixture(scope="class")
def story():
    """The events that the newest backup must have, and a time before the incident."""
    return SimpleNamespace(expected=None, before=None)


def step(words):
    """A block of the page, for a cluster from `daybook setup`."""
    block = guide(words, "docs/reference/backups.md").replace("/var/lib/daybook/admin-token", "setup/admin-token")
    return block.replace("http://127.0.0.1:7400", "--cacert setup/ca.pem https://db1.example.com:7400")


def set_up_upload(site):
    site.run(f"ssh root@db3.example.com {shlex.quote(guide('DAYBOOK_PIPE', 'backup'))}")
    site.run("ssh root@db3.example.com 'cat /etc/daybook/rclone.conf' > rclone.conf")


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


def now():
    return datetime.datetime.now(datetime.UTC)


class TestRecoveryGuide:
    def test_the_guide_sends_each_backup_to_a_locked_bucket(self, site, story):
        site.run(guide("setup --hosts db1"))
        for host in HOSTS:
            site.run(guide("scp setup/db1.example.com.tar").replace("db1.example.com", host))
        until_serving(site, guide("status --to https://db1"))
        site.run(f"daybook token create --application planox2 --out token {client('db1.example.com')}")
        append(site, "db1.example.com", [f"monday-{number}" for number in range(300)])
        until_done(site, step("-o log.vkey"))
        until_done(site, step("-o log.vkey").replace("log.vkey", "note").replace("/vkey", "/checkpoint"))
        site.run(guide("scp backup-token"))
        site.run(step("COMPLIANCE"))
        set_up_upload(site)
        append(site, "db2.example.com", [f"tuesday-{number}" for number in range(300)])
        story.expected = rows(site, "db3.example.com")
        first = site.run(f"{RCLONE} lsf {BUCKET}").strip()
        until(lambda: f"{now():%Y-%m-%dT%H%M%SZ}.tar" > first, 60, "the next backup gets another name")
        site.run("ssh root@db3.example.com 'systemctl start daybook-backup'")
        assert len(site.run(f"{RCLONE} lsf {BUCKET}").split()) == 2

    def test_the_key_of_the_owner_can_hide_the_copies_but_not_remove_them(self, site, story):
        """With the owner's key: overwrites one copy, hides all, and tries to remove their versions."""
        story.before = now().replace(microsecond=0) + datetime.timedelta(seconds=1)
        until(lambda: now() > story.before + datetime.timedelta(seconds=1), 60, "the incident is later")
        s3 = step("COMPLIANCE").partition("}\n")[0] + "}\n"
        listing = site.run(f'{s3}s3 "$S3_ENDPOINT/daybook-backups?versions="')
        versions = re.findall(r"<Version>.*?<Key>(.*?)</Key>.*?<VersionId>(.*?)</VersionId>", listing)
        assert len(versions) == 2, f"versions in {listing}"
        site.run(f"echo garbage | {RCLONE} rcat {BUCKET}/{max(versions)[0]}; {RCLONE} delete {BUCKET}")
        assert site.run(f"{RCLONE} lsf {BUCKET}") == ""
        for name, version in versions:
            url = f"$S3_ENDPOINT/daybook-backups/{name}?versionId={version}"
            done = site.attempt(f"{s3}s3 -X DELETE -H 'x-amz-bypass-governance-retention: true' \"{url}\"")
            assert done.returncode != 0 and "WORM protected" in done.stdout, done.stdout
        assert site.attempt(f"{RCLONE} purge {BUCKET}").returncode != 0

    def test_three_new_hosts_serve_all_events_from_the_bucket_alone(self, site, story):
        # The application keeps its token.
        saved = {name: (site.desk / name).read_bytes() for name in ("rclone.conf", "log.vkey", "token")}
        site.replace_everything()
        for name, contents in saved.items():
            (site.desk / name).write_bytes(contents)
        output = site.run(f"BEFORE={story.before:%Y-%m-%dT%H:%M:%SZ}\n" + step("copyto"))
        assert "No file is damaged" in output and "are those that daybook/" in output, output
        output = site.run(guide("setup --restore"))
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

    def test_the_new_cluster_is_backed_up_to_the_same_bucket(self, site):
        site.run(guide("scp backup-token"))
        known = set(site.run(f"{RCLONE} lsf {BUCKET}").split())
        set_up_upload(site)
        (new,) = set(site.run(f"{RCLONE} lsf {BUCKET}").split()) - known
        site.run(f"{RCLONE} copyto {BUCKET}/{new} new.tar; daybook verify new.tar")
