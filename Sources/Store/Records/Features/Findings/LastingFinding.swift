package import Bytes

/// A problem of Daybook itself that has lasted long enough to be told, in the words of the gateway
/// that found it. It has no text of events. From `LogRules.v6` on.
package struct LastingFinding: Equatable, Sendable {
    /// Bytes of each text. A longer one is cut.
    package static let textBytes: Int = 1_000
    /// The `excludedTarget` that stands for every mail address.
    package static let allMail: String = "@"

    /// Identifies a problem, whichever gateway finds it and however its wording changes.
    package struct Key: Hashable, Sendable {
        /// The finding's name, such as `node-silent`. Replicas do not interpret it.
        package let kind: String
        /// The node's number; empty if the problem concerns no single node.
        package let node: String
        /// The name of the sink, target or certificate, if any.
        package let subject: String

        package init(kind: String, node: String = "", subject: String = "") {
            self.kind = kind.cut(toBytes: textBytes)
            self.node = node.cut(toBytes: textBytes)
            self.subject = subject.cut(toBytes: textBytes)
        }

        init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
            kind = try cursor.findingText(bytes)
            node = try cursor.findingText(bytes)
            subject = try cursor.findingText(bytes)
        }

        package func append(to bytes: inout [UInt8]) {
            for text in [kind, node, subject] { bytes.append(counted: text) }
        }
    }

    package let key: Key
    package let problem: String
    package let meaning: String
    /// The host on which `command` runs; empty for any.
    package let host: String
    package let command: String
    /// The name of a target that is not told, because the problem is its own; otherwise empty.
    package let excludedTarget: String
    package let since: Timestamp

    package init(
        _ key: Key, problem: String, meaning: String, host: String = "", command: String,
        excludedTarget: String = "", since: Timestamp
    ) {
        self.key = key
        self.problem = problem.cut(toBytes: Self.textBytes)
        self.meaning = meaning.cut(toBytes: Self.textBytes)
        self.host = host.cut(toBytes: Self.textBytes)
        self.command = command.cut(toBytes: Self.textBytes)
        self.excludedTarget = excludedTarget.cut(toBytes: Self.textBytes)
        self.since = since
    }

    package func isFor(_ recipient: String) -> Bool {
        (ChatTarget(recipient)?.name ?? Self.allMail) != excludedTarget
    }

    package init(_ cursor: inout ByteCursor, _ bytes: Span<UInt8>) throws(ByteDefect) {
        key = try Key(&cursor, bytes)
        problem = try cursor.findingText(bytes)
        meaning = try cursor.findingText(bytes)
        host = try cursor.findingText(bytes)
        command = try cursor.findingText(bytes)
        excludedTarget = try cursor.findingText(bytes)
        guard let time = try cursor.optionalTime(bytes) else {
            throw ByteDefect(offset: cursor.offset - 8)
        }
        since = time
    }

    package func append(to bytes: inout [UInt8]) {
        key.append(to: &bytes)
        for text in [problem, meaning, host, command, excludedTarget] {
            bytes.append(counted: text)
        }
        bytes.append(optional: since)
    }
}

extension ByteCursor {
    fileprivate mutating func findingText(_ bytes: Span<UInt8>) throws(ByteDefect) -> String {
        let start = offset
        let value = try text(bytes)
        guard value.utf8.count <= LastingFinding.textBytes else { throw ByteDefect(offset: start) }
        return value
    }

    /// Reads recipients of findings, which have the limits of a monitor's targets.
    package mutating func recipients(_ bytes: Span<UInt8>) throws(ByteDefect) -> [String] {
        let start = offset
        let list = try texts(bytes)
        guard list.count <= MonitorLimits.targets,
            list.allSatisfy({ $0.utf8.count <= MonitorLimits.textBytes })
        else { throw ByteDefect(offset: start) }
        return list
    }
}
