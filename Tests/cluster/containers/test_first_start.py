"""The guide's single container serves HTTPS, founds nothing beside its backups, and is restored."""

from support.containers import eventually
from support.guides import guide, replaced


def block(words):
    return guide(words, ("installing", "restore#a-single-container"))


def start_with_https(engine):
    engine.run(block("docker run -d"))
    eventually(lambda: engine.succeeds("docker exec daybook daybook health"), "the container is healthy")
    engine.run(block("show-ca"))
    assert "expects HTTPS" in engine.run("curl -sS http://127.0.0.1:7400/health/ready").stdout


class TestSingleContainer:
    def test_a_new_one_serves_https_and_backs_up(self, engine):
        start_with_https(engine)
        engine.run(block("token create"))
        backup = "docker exec daybook daybook backup /var/backups/daybook --keep 14"
        eventually(lambda: engine.succeeds(backup), "a backup has the token")

    def test_it_founds_nothing_on_an_empty_volume(self, engine):
        engine.run("docker rm --force daybook && docker volume rm daybook")
        assert "has backups" in engine.run(replaced(block("docker run -d"), {" -d ": " "}), code=4).output

    def test_it_is_restored_with_https(self, engine):
        engine.run(block("--keep-tokens"))
        start_with_https(engine)
        assert "operator" in engine.run("docker exec daybook daybook token list").stdout
