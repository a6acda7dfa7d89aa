"""Requests to real S3 servers, through a proxy that spoils them (docs/reference/backups.md)."""

from pathlib import Path
from urllib.parse import parse_qsl, unquote, urlsplit

import pytest
from support.bucket_proxy import PASSING, BucketFault, BucketProxy
from support.buckets import s3_server
from support.fake_clock import HOUR, FakeClock
from support.harness import ROOT
from support.minio import KEY, SECRET
from support.outbound import Certificate
from support.program import daybook

LIFECYCLE = (
    b"<LifecycleConfiguration><Rule><ID>old</ID><Status>Enabled</Status><Filter><Prefix>daybook/</Prefix></Filter>"
    b"<NoncurrentVersionExpiration><NoncurrentDays>1</NoncurrentDays></NoncurrentVersionExpiration>"
    b"</Rule></LifecycleConfiguration>"
)


class Site:
    """A server, and a bucket that has one backup of it."""

    def __init__(self, server, store, proxy):
        self.server, self.store, self.proxy = server, store, proxy
        self.bucket = store.bucket()
        assert server.post("first").status == 200
        self.run("backup")

    def run(self, *words, bucket=None, code=0, **variables):
        """The command, with the bucket's URL as its last word."""
        bucket = bucket or self.bucket
        environment = bucket.variables(self.proxy.url) | variables
        done = self.server.run(*words, bucket.url, environment=environment, code=code)
        assert SECRET not in done.output
        return done

    def listed(self, **options):
        return self.run("backup", "list", "--json", **options).rows

    def ask_instead(self, exchange, path=None, **more):
        """The store's response to a changed request, which needs a new signature."""
        target = urlsplit(exchange.target)
        query = dict(parse_qsl(target.query, keep_blank_values=True)) | more
        status, body = self.store.ask(exchange.method, path or unquote(target.path), query)
        return status, {}, body


@pytest.fixture(scope="class")
def opened(request, scratch, start_cluster):
    with s3_server(scratch, request.cls.kind) as store, BucketProxy(store) as proxy:
        yield Site(start_cluster(serve=True, token_flags=("--application", "planox2")), store, proxy)


@pytest.fixture
def site(opened):
    """The class's site, with a proxy that has forgotten the last test."""
    opened.proxy.heal()
    opened.proxy.rewrite = None
    opened.proxy.exchanges.clear()
    return opened


class BothServers:
    """What depends on the server's behaviour."""

    def test_each_passing_fault_is_repeated_past(self, site):
        bucket, waiting = site.store.bucket(), {"GET": [], "PUT": []}

        def choose(exchange):
            """Spoils two requests in three, so that none runs out of attempts."""
            fitting = [fault for fault in waiting.get(exchange.method, []) if exchange.can_have(fault)]
            if not fitting or len(site.proxy.exchanges) % 3 == 2:
                return BucketFault.NONE
            waiting[exchange.method].remove(fitting[0])
            return fitting[0]

        site.proxy.choose = choose
        waiting["PUT"] += PASSING
        site.run("backup", bucket=bucket)
        waiting["GET"] += PASSING
        site.run("verify", bucket=bucket)
        assert len(site.listed(bucket=bucket)) == 1
        assert waiting == {"GET": [BucketFault.CUT_UPLOAD, BucketFault.ALTER], "PUT": []}

    def test_a_byte_that_changes_during_an_upload_is_noticed(self, site):
        bucket, altered = site.store.bucket(), set()

        def choose(exchange):
            is_first = exchange.method == "PUT" and exchange.target not in altered
            altered.add(exchange.target)
            return BucketFault.ALTER if is_first else BucketFault.NONE

        site.proxy.choose = choose
        site.run("backup", bucket=bucket)
        assert {each.status for each in site.proxy.spoiled(BucketFault.ALTER)} == {400}
        sent = {each.target: each.body for each in site.proxy.exchanges if each.method == "PUT"}
        assert {f"/{bucket.name}/daybook/{key}": body for key, body in bucket.objects().items()} == sent

    def test_an_upload_whose_response_is_lost_makes_one_backup(self, site):
        bucket = site.store.bucket()
        site.proxy.once(BucketFault.DROP, "/backups/", "PUT")
        site.run("backup", bucket=bucket)
        assert 412 in [each.status for each in site.proxy.exchanges]
        assert len(site.listed(bucket=bucket)) == 1

    def test_a_listing_is_read_through_all_its_pages(self, site):
        site.proxy.choose = lambda exchange: (
            site.ask_instead(exchange, **{"max-keys": "1"})
            if "list-type" in exchange.target
            else BucketFault.NONE
        )
        site.run("verify")
        assert sum("continuation-token" in each.target for each in site.proxy.exchanges) >= 3

    def test_a_prefix_may_have_any_characters(self, site):
        bucket = site.store.bucket()
        bucket.url += "/a b+c=ü&<%41>"
        site.run("backup", bucket=bucket)
        site.run("verify", bucket=bucket)
        assert {key.split("/")[0] for key in bucket.objects()} == {"a b+c=ü&<%41>"}

    @pytest.mark.parametrize("hours", [-2, 2])
    def test_a_wrong_clock_signs_with_the_time_of_the_store(self, site, scratch, hours):
        clock = FakeClock(scratch / "clock")
        clock.move(hours * HOUR)
        assert len(site.listed(**clock.environment)) == 1
        assert [each.status for each in site.proxy.exchanges].count(403) == 1

    def test_wrong_settings_fail_at_once_and_name_what_to_check(self, site):
        for name in ("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"):
            said = site.run("backup", "list", code=1, **{name: "mistyped-value"}).output
            assert f"check {name}" in said and "mistyped-value" not in said
        missing = site.store.bucket()
        site.store.call("DELETE", f"/{missing.name}")
        assert "create the bucket" in site.run("backup", bucket=missing, code=1).output
        assert len(site.proxy.exchanges) == 3

    def test_doctor_finds_versions_until_a_rule_removes_them(self, site):
        bucket = site.store.bucket(versioned=True)
        site.run("backup", bucket=bucket)
        assert "bucket-keeps-versions" in site.run("doctor", "--json", bucket=bucket, code=None).stdout
        site.store.call("PUT", f"/{bucket.name}", {"lifecycle": ""}, LIFECYCLE)
        said = site.run("doctor", "--json", bucket=bucket, code=None).stdout
        assert "bucket-keeps-versions" not in said and "keeps deleted objects" not in said


class TestMinIO(BothServers):
    kind = "minio"


class TestSeaweedFS(BothServers):
    kind = "seaweedfs"


class TestClient:
    kind = "minio"

    def test_uploads_that_always_arrive_changed_make_no_backup(self, site):
        bucket = site.store.bucket()
        site.proxy.always(BucketFault.ALTER)
        assert "BadDigest" in site.run("backup", bucket=bucket, code=3).output
        assert len(site.proxy.spoiled(BucketFault.ALTER)) == 7
        assert bucket.keys() == []

    @pytest.mark.long_only
    def test_a_request_that_hangs_is_repeated(self, site):
        site.proxy.once(BucketFault.HOLD)
        assert len(site.listed()) == 1

    @pytest.mark.parametrize(
        "body",
        [
            b"",
            b"<html>Welcome</html>",
            b"<ListBucketResult><IsTruncated>false</IsTruncated>",
            b"<ListBucketResult><IsTruncated>true</IsTruncated></ListBucketResult>",
            (
                b"<ListBucketResult><IsTruncated>true</IsTruncated>"
                b"<NextContinuationToken>same</NextContinuationToken></ListBucketResult>"
            ),
        ],
        ids=["empty", "page", "cut", "no token", "endless"],
    )
    def test_a_strange_listing_is_never_an_empty_bucket(self, site, body):
        site.proxy.choose = lambda _: (200, {}, body)
        assert "is not that of S3" in site.run("backup", "list", code=1).output

    def test_an_upload_that_no_store_has_confirmed_is_no_backup(self, site):
        site.proxy.choose = lambda exchange: (
            (200, {}, b"OK") if exchange.method == "PUT" else BucketFault.NONE
        )
        assert "is not that of S3" in site.run("backup", bucket=site.store.bucket(), code=1).output

    def test_a_redirect_to_another_region_is_signed_anew(self, site):
        moved = (301, {"x-amz-bucket-region": "us-east-1"}, b"<Error><Code>PermanentRedirect</Code></Error>")
        site.proxy.choose = lambda exchange: (
            moved if "/eu-west-1/" in exchange.headers["authorization"] else BucketFault.NONE
        )
        assert len(site.listed(AWS_REGION="eu-west-1")) == 1
        assert [each.status for each in site.proxy.exchanges].count(None) == 1

    def test_a_redirect_to_another_server_is_not_followed(self, site):
        with BucketProxy(site.store) as other:
            site.proxy.choose = lambda exchange: (307, {"Location": other.url + exchange.target}, b"")
            assert "redirects are not followed" in site.run("backup", "list", code=1).output
            assert other.exchanges == []

    def test_the_host_names_the_bucket_if_the_endpoint_says_so(self, site):
        """A bucket named 127 gives an address that needs no name server."""
        site.proxy.choose = lambda exchange: site.ask_instead(
            exchange, f"/{site.bucket.name}{urlsplit(exchange.target).path}"
        )
        variables = site.bucket.variables(site.proxy.url.replace("127", "{bucket}", 1))
        assert len(daybook("backup", "list", "s3://127/daybook", "--json", environment=variables).rows) == 1
        assert site.proxy.exchanges[0].target.startswith("/?list-type=2&")

    def test_credentials_that_a_store_echoes_are_not_printed(self, site):
        text = f"<Error><Code>InvalidToken</Code><Message>{KEY} {SECRET} the-token \x1b[2J</Message></Error>"
        site.proxy.choose = lambda _: (400, {}, text.encode())
        said = site.run("backup", "list", code=1, AWS_SESSION_TOKEN="the-token").output
        assert site.proxy.exchanges[0].headers["x-amz-security-token"] == "the-token"
        assert "InvalidToken" in said and not any(word in said for word in (KEY, "the-token", "\x1b"))

    def test_without_credentials_nothing_is_asked(self, site):
        said = site.run("backup", "list", code=2, AWS_SECRET_ACCESS_KEY=None).output
        assert "AWS_SECRET_ACCESS_KEY" in said and site.proxy.exchanges == []

    def test_a_private_authority_is_trusted_only_by_its_variable(self, site, scratch):
        authority = Certificate.make(scratch, "authority")
        Certificate.make(scratch, "web", authority, "IP:127.0.0.1")
        with BucketProxy(site.store, tls=scratch) as secure:
            assert "AWS_CA_BUNDLE" in site.run("backup", "list", code=1, AWS_ENDPOINT_URL=secure.url).output
            assert secure.exchanges == []
            bucket, trust = site.store.bucket(), {"AWS_CA_BUNDLE": str(authority.pem)}
            site.run("backup", bucket=bucket, AWS_ENDPOINT_URL=secure.url, **trust)
            site.run("verify", bucket=bucket, AWS_ENDPOINT_URL=secure.url, **trust)

    @pytest.mark.parametrize("name", ["libcurl-oldest", "libcurl-newest"])
    def test_other_releases_of_libcurl_write_read_and_delete(self, site, rng, name):
        path = Path(ROOT, ".build", name, "lib").resolve()
        if not path.exists():
            pytest.skip(f"{name} is not installed")
        for number in range(30):
            assert site.server.post(f"{name}-{number}", notes=[rng.randbytes(4_000).hex()]).status == 200
        bucket = site.store.bucket()
        for words in [("backup",), ("backup", "--keep", "1"), ("verify",)]:
            site.run(*words, bucket=bucket, LD_LIBRARY_PATH=str(path))
        assert {each.method for each in site.proxy.exchanges} == {"GET", "PUT", "DELETE"}
        assert any("expect" in each.headers for each in site.proxy.exchanges)
