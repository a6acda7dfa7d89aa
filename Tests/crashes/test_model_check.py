"""All that three members of the consensus core can do, crashes included (tools/simulator/README.md)."""

from support.tools import numbers, run_tool


def test_model_check(simulator, amounts):
    output = run_tool(simulator, "--model-check", "--states", str(amounts.model_states))
    [states] = numbers(r"(\d+) states, depth \d+, 0 violations", output)
    assert states >= amounts.model_states * 0.9
