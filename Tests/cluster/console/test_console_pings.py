"""Ping keys on the page Connect. What it shows for cron, PowerShell and borgmatic is run by those shells and programs."""

import json
import os
import re
import subprocess

import pytest
from playwright.sync_api import expect
from support.console_visit import press, row_with
from support.guides import replaced
from support.harness import require, until
from support.ports import allocate

HOST = "The host that runs the job"
# Waits for its gate, so that a test sees the open run.
JOB = """#!/bin/sh
until [ -e "$0.gate" ]; do sleep 0.1; done
printf '%s\\n' 'Größe 100% \\c'; echo 'on stderr' >&2
exit {code}
"""


def shown(page, tool, job):
    page.get_by_label("The job's name").fill(job)
    page.get_by_role("radio", name=tool).check()
    return page.locator("#ping-text").inner_text()


def crontab_command(line):
    """What cron gives the shell: the line after its five fields, up to a percent sign that is not escaped."""
    return re.split(r"(?<!\\)%", line.split(maxsplit=5)[5])[0].replace("\\%", "%")


def write_job(path, code):
    path.write_text(JOB.format(code=code))
    path.chmod(0o755)
    return path


def run_and_watch(server, command, job):
    """Returns the exit code, and the job's run once it has ended. Its start is recorded before the job ends."""
    with subprocess.Popen(command, env=os.environ | {"HOME": str(job.parent)}) as process:
        try:
            (start,) = until(lambda: server.replay(f"script_name={job.name}"), 120, "the start", 0.2)
        finally:
            job.with_suffix(".gate").touch()
    _, end = server.replay(f"script_name={job.name}")
    assert not start.get("stop_time") and end["stop_time"] and start["unique_id"] == end["unique_id"]
    assert (end["host_name"], end["file_name"]) == ("db1", "ping")
    return process.returncode, end


def assert_result(run, code):
    assert run["notes"][0]["outcome"] == ("failed" if code else "ok"), run
    assert run["notes"][0]["exit_code"] == code
    text = json.dumps(run["notes"], ensure_ascii=False)
    assert "Größe 100% \\\\c" in text and "on stderr" in text


class TestPings:
    @pytest.fixture(scope="class")
    def page(self, visit):
        with visit.page(visit.server.admin_token, "#/connect") as opened:
            yield opened

    def test_a_key_is_made_for_a_host_and_filled_in(self, visit, page):
        expect(page.locator("#ping-text")).to_contain_text("/ping/PING-KEY/backup/")
        page.get_by_label(HOST).fill("db1")
        press(page, "Make a key for this host")
        key = page.locator("#ping-key").inner_text()
        for tool in ("borgmatic", "PowerShell", "cron"):
            assert f"{visit.server.url}/ping/{key}/nachtliche-sicherung" in shown(
                page, tool, "Nächtliche $('Sicherung')"
            )
            visit.save(page, f"ping-{tool}")
        visit.look_twice(page, "ping")
        assert key not in page.evaluate("JSON.stringify([location.href, localStorage, sessionStorage])")

    @pytest.mark.parametrize("code", [0, 3])
    def test_the_line_for_cron_reports_start_exit_code_and_output(self, server, page, scratch, code):
        job = write_job(scratch / f"cron-{code}", code)
        line = replaced(shown(page, "cron", job.name), {"/usr/local/bin/backup": str(job)})
        assert "\n" not in line
        assert_result(run_and_watch(server, ["sh", "-c", crontab_command(line)], job)[1], code)

    @pytest.mark.parametrize("code", [0, 3])
    def test_powershell_reports_start_exit_code_and_output(self, server, page, scratch, code):
        job = write_job(scratch / f"task-{code}", code)
        script = scratch / "task.ps1"
        script.write_text(replaced(shown(page, "PowerShell", job.name), {r"C:\Jobs\backup.exe": str(job)}))
        exit_code, run = run_and_watch(server, [require("pwsh"), "-File", script], job)
        assert exit_code == code
        assert_result(run, code)

    @pytest.mark.parametrize(
        ("name", "body", "text"),
        [
            ("wide", "exit -3010", "Exit code -3010"),
            ("thrown", "throw 'no disk'", "no disk"),
            ("cmdlet", "Copy-Item ./nope ./x; 'goes on'", "nope"),
        ],
    )
    def test_powershell_reports_errors_and_the_exit_codes_of_windows(
        self, server, page, scratch, name, body, text
    ):
        (scratch / "job.ps1").write_text(body)
        script = scratch / "task.ps1"
        script.write_text(
            replaced(shown(page, "PowerShell", name), {r"C:\Jobs\backup.exe": f"{scratch}/job.ps1"})
        )
        assert subprocess.run([require("pwsh"), "-File", script], check=False, timeout=120).returncode != 0
        _, run = server.replay(f"script_name={name}")
        assert run["notes"][0]["outcome"] == "failed" and text in json.dumps(run["notes"])

    @pytest.mark.parametrize("code", [0, 3])
    def test_borgmatic_reports_start_success_and_failure(self, server, page, scratch, code):
        job = write_job(scratch / f"borg-{code}", code)
        repository = scratch / f"repository-{code}"
        environment = os.environ | {"HOME": str(scratch)}
        subprocess.run([require("borg"), "init", "-e", "none", repository], check=True, env=environment)
        location = f"location:\n  source_directories: [{job}]\n  repositories: [{repository}]\n"
        settings = scratch / "borgmatic.yaml"
        settings.write_text(f"{location}{shown(page, 'borgmatic', job.name)}\n  before_backup: [{job}]\n")
        _, run = run_and_watch(server, [require("borgmatic"), "-c", settings, "create"], job)
        assert run["notes"][0]["outcome"] == ("failed" if code else "ok")

    def test_the_job_runs_although_no_gateway_responds(self, page, scratch):
        page.get_by_label("Daybook's network address").fill(f"http://127.0.0.1:{allocate(1)}")
        job = {"/usr/local/bin/backup": f"touch {scratch}/cron-ran"}
        subprocess.run(
            ["sh", "-c", crontab_command(replaced(shown(page, "cron", "a"), job))], check=False, timeout=120
        )
        script = scratch / "task.ps1"
        script.write_text(
            replaced(shown(page, "PowerShell", "a"), {r"& 'C:\Jobs\backup.exe'": f"touch {scratch}/task-ran"})
        )
        subprocess.run([require("pwsh"), "-File", script], check=True, timeout=120)
        assert (scratch / "cron-ran").exists() and (scratch / "task-ran").exists()

    def test_the_key_is_listed_and_never_shown_again(self, visit, page):
        key = page.locator("#ping-key").inner_text()
        page.goto(visit.address("#/people"))
        expect(row_with(page, "Ping key").get_by_role("link", name="db1", exact=True)).to_be_visible()
        page.go_back()
        page.get_by_label(HOST).fill("db1")
        expect(page.locator("#ping")).to_contain_text("db1 has a key already")
        assert key not in page.content()
