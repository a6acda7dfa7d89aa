"""The guide's upgrade, and growing: from three hosts to five, and from 0.6.0's single container to three."""

import re

import pytest
from support import releases
from support.containers import block, curl, eventually
from support.engine import IMAGE
from support.guides import guide, replaced
from support.program import daybook

pytestmark = pytest.mark.long_only

# 0.6.0's image had the same libraries and user. An image cannot unset variables, so this one starts empty.
OLD_IMAGE = f"""FROM scratch
COPY --from={IMAGE} / /
COPY daybook /usr/bin/daybook
ENV DAYBOOK_DATA=/var/lib/daybook DAYBOOK_DEFAULT_LISTEN=*:7400 DAYBOOK_INSECURE_PLAIN_HTTP=true
USER 7400:7400
ENTRYPOINT ["/usr/bin/daybook"]
CMD ["serve"]
"""
# As 0.6.0's manual has it.
SINGLE = "docker run -d --name daybook -p 127.0.0.1:7400:7400 -v daybook:/var/lib/daybook "
ADMINISTRATOR = "--token-file /var/lib/daybook/admin-token"


def edit(compose, change):
    file = compose.folder / "compose.yaml"
    file.write_text(change(file.read_text()))


def with_two_more_hosts(text):
    service = re.search(r"(?m)^  db3:\n(    .*\n)+", text)[0]
    copies = "".join(service.replace("db3", f"db{n}").replace("7420", f"74{n - 1}0") for n in (4, 5))
    volumes = "".join(f"  db{n}-{kind}:\n" for n in (4, 5) for kind in ("data", "backups"))
    return text.replace(service, service + copies) + volumes


def remove(compose, node):
    """A leader hands over first, and gives that up if its successor is slow."""
    for _ in range(3):
        done = compose.run(replaced(block("member delete"), {"delete 2": f"delete {node}"}), code=None)
        if "transfer-abandoned" not in done.stderr:
            break
    assert done.returncode == 0, done.stderr


class TestThreeHosts:
    def test_each_host_backs_up_and_doctor_finds_nothing(self, compose):
        compose.start()
        compose.until_backed_up()
        compose.until_well()
        compose.assert_no_alert()

    def test_a_backup_that_is_copied_out_is_whole(self, compose):
        compose.run(block("docker compose cp") * 2)
        assert not (compose.folder / "backups" / "daybook").exists()
        daybook("verify", compose.folder / "backups")

    def test_each_hosts_token_is_named_after_its_node(self, compose):
        listed = compose.daybook("db1", "token list").stdout
        for host, node in compose.until_whole().items():
            assert ("founding administrator" if host == "db1" else f"on node {node})") in listed

    def test_another_container_reaches_the_shared_name_only_by_https(self, compose):
        client = f'docker run --rm --network daybook_default -v "$PWD/ca.pem:/ca.pem" -e DAYBOOK_TOKEN=$(cat token) {IMAGE}'
        compose.run(f"{client} replay --newest 1 --to https://daybook:7400 --ca /ca.pem")
        assert (
            "HTTPS"
            in compose.run(f"{client} replay --newest 1 --to http://daybook:7400 --wait 5", code=None).stderr
        )

    def test_a_new_image_is_rolled_out_while_clients_post(self, compose):
        numbers = compose.until_whole()
        compose.run(f"printf 'FROM {IMAGE}\\nLABEL newer=yes\\n' | docker build -t {IMAGE} -")
        with compose.clients():
            compose.roll_out()
        assert compose.until_whole() == numbers
        compose.assert_nothing_lost()

    def test_three_hosts_become_five(self, compose):
        with compose.clients():
            edit(compose, lambda text: replaced(text, {"db1,db2,db3": "db1,db2,db3,db4,db5"}))
            compose.roll_out()
            edit(compose, with_two_more_hosts)
            compose.run("docker compose up --detach --wait")
        compose.names += ("db4", "db5")
        compose.until_whole()
        compose.assert_nothing_lost()

    def test_five_hosts_become_three(self, compose):
        numbers = compose.until_whole()
        with compose.clients():
            for host in ("db4", "db5"):
                remove(compose, numbers[host])
            compose.run("docker compose stop db4 db5")
            edit(compose, lambda text: replaced(text, {"db1,db2,db3,db4,db5": "db1,db2,db3"}))
            compose.run(block("--can-stop"), seconds=900)
        compose.names = compose.names[:3]
        compose.until_whole()
        compose.assert_nothing_lost()


def plain_post(name):
    return replaced(curl(), {"--cacert ca.pem https://localhost": "http://127.0.0.1", "import-17": name})


def names(rows):
    return [row["unique_id"] for row in rows]


class TestSingleContainerOfTheLastRelease:
    def test_its_volume_opens_unchanged(self, compose, scratch):
        (scratch / "old").mkdir()
        (scratch / "old" / "Dockerfile").write_text(OLD_IMAGE)
        program = releases.program(releases.BY_VERSION["0.6.0"])
        compose.run(f"cp {program} {scratch}/old && docker build -t localhost/old {scratch}/old")
        compose.run(SINGLE + "localhost/old")
        create = f"docker exec daybook daybook token create --application planox2 {ADMINISTRATOR} > token"
        eventually(lambda: compose.run(create, code=None).returncode == 0, "0.6.0 makes a token")
        compose.until_acknowledged(plain_post("old"))
        before = compose.run(f"docker exec daybook daybook replay --from 0 {ADMINISTRATOR}").rows
        compose.run("docker stop daybook && docker rm daybook\n" + guide("docker run -d", "installing"))
        compose.until_acknowledged(plain_post("new"))
        after = compose.run("docker exec daybook daybook replay --from 0").rows
        assert names(after) == ["old", "new"] and after[0] == before[0]

    def test_it_grows_to_three_and_keeps_events_tokens_and_plain_http(self, compose):
        before = compose.run("docker exec daybook daybook status --json").json["cluster_id"]
        compose.run(block("external: true") + block("umask"))
        assert compose.until_whole()["db1"] == 1
        compose.until_acknowledged(plain_post("grown"))
        compose.until_finding("db1", "https-incomplete")
        compose.run("docker ps --filter volume=daybook-backups | grep daybook-db1-1")
        for host in compose.names:
            assert compose.status(host)["cluster_id"] == before
            assert names(compose.daybook(host, "replay --from 0").rows) == ["old", "new", "grown"]

    def test_the_setting_ends_plain_http(self, compose):
        compose.run(block("curl").splitlines()[0])
        setting = '  environment:\n    DAYBOOK_INSECURE_PLAIN_HTTP: "false"\n'
        edit(compose, lambda text: replaced(text, {"  environment:\n": setting}))
        with compose.clients():
            compose.roll_out()
        assert "HTTPS" in compose.run(plain_post("refused")).stdout
        compose.assert_nothing_lost()
