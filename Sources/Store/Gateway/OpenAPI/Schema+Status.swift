import Diagnosis
import Ledger
import Records

extension Schema {
    /// The schema of a type of the cluster's status. An object's members come from its `code`.
    static func of(_ type: any StatusValue.Type) -> Schema {
        switch type {
        case is Bool.Type: .flag
        case is UInt64.Type: .integer()
        case is Int64.Type: .signedInteger
        case is String.Type: .text()
        case is Timestamp.Type: .time
        case let optional as any StatusOptional.Type: .nullable(of(optional.wrapped))
        case let array as any StatusArray.Type: .array(of(array.element))
        case let word as any StatusWord.Type: cases(of: word)
        case let object as any StatusObject.Type: describe(object.init())
        default: preconditionFailure("\(type) has no schema")
        }
    }

    private static func cases(of word: (some StatusWord).Type) -> Schema {
        .words(word.allCases.map(\.rawValue))
    }

    /// Adds what `code` does not state, such as the words that a string may hold.
    private static func describe(_ value: any StatusObject) -> Schema {
        switch value {
        case is ClusterView: .named("Cluster", cluster)
        case is NodeView: .named("Node", node)
        case is NodeView.SetAsideStore: derive(value, ["by": .words(["repair", "restore"])])
        case is StorageView.Space, is StorageView.Columns, is StorageView.Shortage:
            derive(value, isOpen: true)
        case is ClientsView:
            derive(
                value, hiding: ["checked_by", "port", "pending", "assumed", "only_listed"],
                isOpen: true)
        case is ClientsView.Host:
            derive(
                value,
                hiding: [
                    "error", "node_port_closed", "authority", "expires_at", "external", "setup",
                ], isOpen: true)
        case is RetentionView, is RetentionSettingView:
            derive(
                value,
                [
                    "source": .nullable(.words(["setting", "flags"])),
                    "suspended_by": .nullable(.words(["restore", "upgrade"])),
                ])
        case is SinkView:
            .named(
                "Sink",
                derive(
                    value,
                    [
                        "kind": .words(Sink.Kind.allCases.map(\.slug)), "removals": .constant(true),
                        "state": .words(["delivering", "waiting", "failing", "paused"]),
                    ]))
        case is CertificateView: derive(value, ["days_left": .number])
        case is DoubtedSettingView: derive(value, ["setting": .words(["date_order", "time_zone"])])
        case is SlowReportsView:
            derive(value, ["waits_for": .words(["room", "repair"])])
        case is Finding:
            // Only a finding of a known kind codes `severity` and `runbook`.
            derive(
                Finding(name: FindingKind.noLeader.rawValue, problem: "", meaning: "", command: ""),
                ["severity": .words(["critical", "warning"])])
        default: derive(value)
        }
    }

    private static let cluster: Schema = derive(
        ClusterView(),
        isRequired: [
            "upgrade": true, "survives_node_loss": false, "findings": false, "warnings": false,
            "retention_paused": false,
        ], isOpen: true)

    private static let node: Schema = derive(
        NodeView(),
        [
            "role": .words(["leader", "follower", "candidate", "learner", "down"]),
            "log_key_id": .hexadecimal(8),
        ], isRequired: ["hears": false, "does_not_hear": false], isOpen: true)

    /// The schema of the members that `value` codes. `schemas` and `isRequired` override it by
    /// member name. Hidden members are sent but not documented, so their object must be open.
    private static func derive(
        _ value: some StatusObject, _ schemas: [String: Schema] = [:],
        isRequired: [String: Bool] = [:], hiding hidden: [String] = [], isOpen: Bool = false
    ) -> Schema {
        var (value, coder) = (value, SchemaCoder())
        value.code(&coder)
        let unknown = Set(hidden + schemas.keys + isRequired.keys)
            .subtracting(coder.members.map(\.name))
        precondition(unknown.isEmpty, "\(type(of: value)) does not code \(unknown.sorted())")
        let members = coder.members.filter { !hidden.contains($0.name) }.map {
            Member(
                name: $0.name, schema: schemas[$0.name] ?? $0.schema,
                isRequired: isRequired[$0.name] ?? $0.isRequired)
        }
        return .object(members, isOpen: isOpen)
    }
}

private struct SchemaCoder: StatusCoder {
    var members: [Schema.Member] = []

    mutating func member<Value: StatusValue>(
        _ name: StaticString, _: inout Value, unless omitted: Value?
    ) {
        guard omitted != nil else { return members.append(.required("\(name)", .of(Value.self))) }
        // The writer leaves this member out instead of writing `null`.
        let written = (Value.self as? any StatusOptional.Type)?.wrapped ?? Value.self
        members.append(.optional("\(name)", .of(written)))
    }
}

private protocol StatusOptional {
    static var wrapped: any StatusValue.Type { get }
}

extension Optional: StatusOptional where Wrapped: StatusValue {
    fileprivate static var wrapped: any StatusValue.Type { Wrapped.self }
}

private protocol StatusArray {
    static var element: any StatusValue.Type { get }
}

extension Array: StatusArray where Element: StatusValue {
    fileprivate static var element: any StatusValue.Type { Element.self }
}
