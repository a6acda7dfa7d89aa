import Testing

@testable import Gateway

struct FailurePatternTests {
    private static let alike: [(String, String)] = [
        ("Error 301 in record 17", "Error 301 in record 48213"),
        ("Import failed at 2026-11-02 03:00:01", "Import failed at 11/3/2026 4:10:00 PM"),
        ("Error: 2026-11-02T03:00:01Z no reply", "Error: 2026-11-03T09:00:07Z no reply"),
        ("failed for INV-2041", "failed for INV-7"),
        (
            "error 6f1c2d3e-aaaa-4bbb-8ccc-0123456789ab",
            "error 0b1c2d3e-1234-4bbb-9ccc-ffffffffffff"
        ),
        ("3 errors after 1.5 s", "12 errors after 1,200.25 s"), ("Errors: 5", "errors: 17"),
    ]

    private static let distinct: [(String, String)] = [
        ("Error 301 in record 17", "Error 401 in record 17"), ("Last_Error 3", "Last_Error 4"),
        ("failed: HTTP 500", "failed: HTTP 503"), (#"{"code":1,"x":2}"#, #"{"code":2,"x":2}"#),
        ("Fehler Nr. 301", "Fehler Nr. 802"), ("エラー301", "エラー401"),
        ("Find failed (401)", "Find failed (400)"), ("301: failed", "802: failed"),
        ("error ORA-00942", "error ORA-01017"), ("disk failed", "login failed"), ("", "1"),
    ]

    @Test func `numbers, ids and times are folded`() {
        for (left, right) in Self.alike {
            #expect(FailurePattern.of(left) == FailurePattern.of(right), "\(left)")
        }
    }

    @Test func `error codes and words are kept`() {
        for (left, right) in Self.distinct {
            #expect(FailurePattern.of(left) != FailurePattern.of(right), "\(left)")
        }
    }
}
