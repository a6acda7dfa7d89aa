import Glibc
import Testing

@testable import Gateway

/// Checks access against a readable table. `UPDATE_ACCESS_TABLE=1` writes it as it is now: read the
/// difference, and commit only what you can explain.
struct AccessTableTests {
    private static let name = "../../access.txt"

    @Test func `everybody may do what the table says, and no more`() throws {
        let now = AccessTable.text()
        if unsafe getenv("UPDATE_ACCESS_TABLE") != nil { try TextFile.write(Self.name, now) }
        let held = String(decoding: try TextFile.read(Self.name), as: UTF8.self)
        let (old, new) = (held.split(separator: "\n"), now.split(separator: "\n"))
        #expect(now == held, "UPDATE_ACCESS_TABLE=1 writes it anew")
        for change in new.difference(from: old) {
            switch change {
            case .insert(let line, let text, _): Issue.record("line \(line + 1) is new: \(text)")
            case .remove(let line, let text, _): Issue.record("line \(line + 1) is gone: \(text)")
            }
        }
    }

    @Test func `every route is in the table`() {
        for route in Router.standard.routes {
            #expect(
                AccessCases.all.contains { $0.route == route.label },
                "say in AccessCases what \(route.label) is asked for")
        }
    }
}
