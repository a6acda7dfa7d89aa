"""A broken invariant, and the helpers that raise one."""

INVARIANTS = (
    "alive",
    "equal",
    "previews",
    "erased",
    "expired",
    "delivered",
    "copied",
    "remembered",
    "monitored",
    "retained",
    "provable",
    "truthful",
    "fits",
)


class Violation(Exception):
    """`problem` is a fixed phrase that identifies the finding."""

    def __init__(self, invariant, problem, detail=""):
        assert invariant in INVARIANTS, invariant
        super().__init__()
        self.invariant = invariant
        self.problem = problem
        self.detail = detail
        # What tells this finding from others with the same problem.
        self.subject = ""

    @property
    def title(self):
        return f"{self.invariant}: {self.problem}" + (f" ({self.subject})" if self.subject else "")

    def __str__(self):
        return f"{self.title}\n{self.detail}".strip()


def brief(value, limit=600):
    text = value if isinstance(value, str) else repr(value)
    return text if len(text) <= limit else f"{text[: limit - 100]} ... {text[-95:]}"


def expect(found, expected, problem, invariant="equal"):
    if found != expected:
        raise Violation(invariant, problem, f"found {brief(found)}, expected {brief(expected)}")


def expect_status(response, *statuses):
    if response.status not in statuses:
        wanted = " or ".join(map(str, statuses))
        raise Violation("equal", f"status {response.status} instead of {wanted}", brief(response.body))
    return response
