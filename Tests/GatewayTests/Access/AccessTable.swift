import HTTPWire

@testable import Gateway

/// The text of Tests/access.txt.
enum AccessTable {
    private static let width = 110

    /// In the order of their first cases, so that the file does not depend on the router's order.
    private static let routes: [Route] = Router.standard.routes.sorted { left, right in
        func position(_ route: Route) -> Int {
            AccessCases.all.firstIndex { $0.route == route.label } ?? .max
        }
        return position(left) < position(right)
    }

    static func text() -> String {
        let gateway = AccessGateway()
        var text = preface
        for route in routes {
            let methods = route.methods.map(\.name)
            text += "\n\(methods.joined(separator: ", ")) \(route.path.template)\n"
            for access in AccessCases.all where access.route == route.label {
                if !access.meaning.isEmpty { text += "  \(access.meaning)\n" }
                let rows = rows(gateway, access, route, methods[0])
                for method in methods.dropFirst()
                where self.rows(gateway, access, route, method) != rows {
                    text += "    \(method) is judged in another way\n"
                }
                text += rows
            }
        }
        return text
    }

    /// The status that routes needing a token give to a credential that is refused everywhere.
    private static func usual(_ credential: AccessCredential, _ route: Route) -> Status? {
        switch credential.name {
        case "none": route.surface == .compatible ? .missingParam : .invalidToken
        case "wrong", "revoked": .invalidToken
        case "newcomer": .clientRequired
        case "kept-out", "suspended": .permissionDenied
        case "expired": .sessionExpired
        case "silence": .notReady
        default: nil
        }
    }

    private static let preface: String = {
        let names = AccessDirectory.credentials.map(\.name)
        let longest = names.map(\.count).max() ?? 0
        let lines = AccessDirectory.credentials.map { credential in
            let padding = String(repeating: " ", count: longest - credential.name.count)
            return wrapped(
                "  \(credential.name)\(padding)  ", credential.words.split(separator: " "))
        }
        return """
            Who may do what: every operation of /openapi.json, and what it comes to for every kind of credential.
            AccessTableTests holds this file; UPDATE_ACCESS_TABLE=1 swift test --filter AccessTableTests writes it
            anew. Read the difference line by line: each is something that somebody may do from now on, or may not
            any more.

            The applications are planoauth, planoorder and planox2 with their first roles. Who asks:


            """ + lines.joined() + """

                Some are let in nowhere, and named only where they are told something else than this:

                  missing-param: none (invalid-token under /v1/)
                  invalid-token: wrong revoked
                  client-required: newcomer
                  permission-denied: kept-out suspended
                  session-expired: expired
                  not-ready: silence

                """
    }()

    /// One line for each outcome, with those who get it.
    private static func rows(
        _ gateway: AccessGateway, _ access: AccessCase, _ route: Route, _ method: String
    ) -> String {
        var outcomes: [(outcome: String, names: [String])] = []
        for credential in AccessDirectory.credentials {
            let outcome = gateway.asked(access, credential, method: method)
            if let usual = usual(credential, route), outcome == "\(usual.slug)" { continue }
            if let place = outcomes.firstIndex(where: { $0.outcome == outcome }) {
                outcomes[place].names.append(credential.name)
            } else {
                outcomes.append((outcome, [credential.name]))
            }
        }
        let isGood = { (outcome: String) in outcome.hasPrefix(AccessGateway.success) }
        let sorted =
            outcomes.filter { isGood($0.outcome) } + outcomes.filter { !isGood($0.outcome) }
        return sorted.map { outcome, names in
            let isAll = names.count == AccessDirectory.credentials.count
            return wrapped("    \(outcome): ", isAll ? ["everybody"] : names.map { $0[...] })
        }.joined()
    }

    /// The words in lines, each as far in as the first one's end.
    private static func wrapped(_ start: String, _ words: [Substring]) -> String {
        var text = ""
        var line = start
        for (place, word) in words.enumerated() {
            if place > 0, line.count + word.count + 1 > width {
                text += line + "\n"
                line = String(repeating: " ", count: start.count) + word
            } else {
                line += (place > 0 ? " " : "") + word
            }
        }
        return text + line + "\n"
    }
}
