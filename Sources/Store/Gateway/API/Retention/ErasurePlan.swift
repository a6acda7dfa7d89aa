import JSON
import PeerWire
import Records

// Invariants:
// - every negation is inside a part, so a listing that lacks an event never adds one to the result
// - the same expression always gives the same parts, in the same order

/// A query split into parts that are each tested on one revision, and how their events combine.
///
/// An erasure has to find a text in an old revision, and each term may match a different one. A node
/// tests one revision at a time, so the events of each part are listed and combined.
struct ErasurePlan: Equatable {
    enum Scope { case anyRevision, newestRevision }

    struct Part: Equatable {
        let expression: QueryExpression
        let scope: Scope

        /// `until` also decides which revisions are the newest.
        func request(reach: EventReach, from: Sequence, until: Sequence?) -> SliceRequest {
            var filter = EventFilter()
            filter.require(expression)
            filter.reach = reach
            if scope == .newestRevision { filter.newestBefore = until ?? .greatest }
            return SliceRequest(
                from: from, until: until, form: .rows, byteLimit: GatewayLimits.pageBytes,
                filter: filter)
        }
    }

    enum Step: Equatable {
        /// An index into `parts`.
        case part(Int)
        case all([Step])
        case any([Step])
    }

    let parts: [Part]
    let root: Step

    init(_ expression: QueryExpression) {
        var parts: [Part] = []
        root = Self.step(for: expression, &parts)
        self.parts = parts
    }

    /// Joins operands into one part where that keeps the meaning, because each part reads the log.
    private static func step(for expression: QueryExpression, _ parts: inout [Part]) -> Step {
        let operands: [QueryExpression]
        let isConjunction: Bool
        switch (scope(of: expression), expression) {
        case (nil, .all(let children)): (operands, isConjunction) = (children, true)
        case (nil, .any(let children)): (operands, isConjunction) = (children, false)
        case (let scope, _):
            parts.append(Part(expression: expression, scope: scope ?? .newestRevision))
            return .part(parts.count - 1)
        }
        // The newest revisions come last: a negation alone may match nearly every event.
        let joined: [Scope] = isConjunction ? [.newestRevision] : [.anyRevision, .newestRevision]
        var groups: [QueryExpression] = operands.filter { operand in
            !joined.contains { $0 == scope(of: operand) }
        }
        for wanted in joined {
            let group: [QueryExpression] = operands.filter { scope(of: $0) == wanted }
            if !group.isEmpty { groups.append(isConjunction ? .all(group) : .any(group)) }
        }
        var steps: [Step] = []
        for group in groups { steps.append(step(for: group, &parts)) }
        return isConjunction ? .all(steps) : .any(steps)
    }

    /// nil if no single revision decides the expression.
    private static func scope(of expression: QueryExpression) -> Scope? {
        switch expression {
        case .term(let term): return term.erasureScope
        case .not: return .newestRevision
        case .all(let operands):
            return operands.allSatisfy { scope(of: $0) == .newestRevision } ? .newestRevision : nil
        case .any(let operands):
            let scopes: [Scope?] = operands.map { scope(of: $0) }
            return [Scope.newestRevision, .anyRevision].first { wanted in
                scopes.allSatisfy { $0 == wanted }
            }
        }
    }
}

extension ErasurePlan.Step {
    var json: JSONObject {
        switch self {
        case .part(let index): ["part": index]
        case .all(let steps): ["all": steps.map(\.json)]
        case .any(let steps): ["any": steps.map(\.json)]
        }
    }
}

extension QueryTerm {
    /// How a run went is known only from its newest revision: every run was once `running`, and its start
    /// may have been corrected.
    fileprivate var erasureScope: ErasurePlan.Scope {
        switch self {
        case .word, .text, .exact, .pattern, .member, .recorded: .anyRevision
        case .started, .duration, .outcome, .finished, .alertsSuppressed, .writtenBy:
            .newestRevision
        }
    }
}
