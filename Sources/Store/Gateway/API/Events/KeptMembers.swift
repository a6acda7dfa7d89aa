import Bytes
import HTTPWire
import JSON
import Records

/// Turns those unknown parameters of a post into notes whose loss would misstate the run: names that
/// decide an outcome, and near misses of an event's parameters. Any other may be a secret, or change
/// with each retry. It runs for every event that a shipper has added to, so it reuses its buffers.
struct KeptMembers {
    private enum Use {
        case dropped
        /// A member of one more note.
        case member
        /// A near miss of `notes`. Its values become notes, so that they decide the outcome.
        case notes
    }

    /// Bytes that a shortened string keeps.
    private static let shortenedBytes: Int = 256
    private static let parameters: [ParameterName] = EventRoutes.create.parameters.map(\.name)
    private static let simplifiedParameters: [(isNotes: Bool, name: [UInt8])] = EventRoutes.create
        .parameters.filter { $0.name != .token && $0.kind != .view }
        .map { ($0.name == .notes, $0.name.text.utf8.filter { $0 != UInt8(ascii: "_") }) }

    /// The new notes as JSON values, separated by commas.
    private(set) var notes: [UInt8] = []
    private var members: [UInt8] = []
    /// The nodes of the body's names in `members`.
    private var memberNodes: [Int] = []
    private var name: [UInt8] = []
    private var simplified: [UInt8] = []

    /// Fills `notes`, and returns whether there are any. `isShortened` cuts long values.
    mutating func collect(_ set: ParameterSet, _ bytes: Span<UInt8>, isShortened: Bool) -> Bool {
        notes.removeAll(keepingCapacity: true)
        members.removeAll(keepingCapacity: true)
        memberNodes.removeAll(keepingCapacity: true)
        if set.hasBodyObject { collectBody(set, bytes, isShortened: isShortened) }
        let (query, document) = (set.query, set.document)
        for parameter in query.parameters {
            name.removeAll(keepingCapacity: true)
            name.append(contentsOf: query.text[parameter.name])
            // The body wins.
            var isInBody = false
            for node in memberNodes where document.equals(node, name.span, in: bytes) {
                isInBody = true
            }
            if isInBody || UnknownParameters.takesInQuery(name.span, EventRoutes.create) {
                continue
            }
            let use = useOfName()
            if use == .dropped { continue }
            var value: [UInt8] = []
            JSONWriter.append(query.text.span, in: parameter.value, to: &value)
            add(value.span, as: use)
        }
        if !members.isEmpty {
            if !notes.isEmpty { notes.append(UInt8(ascii: ",")) }
            notes.append(contentsOf: members)
            notes.append(UInt8(ascii: "}"))
        }
        return !notes.isEmpty
    }

    /// Whether a parameter of this name is kept.
    static func keeps(_ name: [UInt8]) -> Bool {
        var kept = KeptMembers()
        kept.name = name
        return !UnknownParameters.takesInQuery(name.span, EventRoutes.create)
            && kept.useOfName() != .dropped
    }

    private mutating func collectBody(_ set: ParameterSet, _ bytes: Span<UInt8>, isShortened: Bool)
    {
        let document = set.document
        var next = document.firstChild(of: document.root)
        while let node = next {
            next = document.nextName(after: node, in: document.root)
            let value = document.value(of: node)
            if document.kind(value) == .null { continue }
            if let known = set.known(node, bytes), Self.parameters.contains(known) { continue }
            // In a row that was read from Daybook, `outcome` is derived from the notes.
            if document.equals(node, "outcome", in: bytes),
                document.member("leaf_hash", of: document.root, in: bytes) != nil
                    || document.member("recorded_at", of: document.root, in: bytes) != nil
            {
                continue
            }
            name.removeAll(keepingCapacity: true)
            document.appendUnescaped(node, from: bytes, to: &name)
            let use = useOfName()
            if use == .dropped { continue }
            if use == .member { memberNodes.append(node) }
            if isShortened, document[value].range.count > Self.shortenedBytes {
                // An array reports a failure as an `error`, and nothing as a `status`.
                var short = Array(#"["…"]"#.utf8)
                if let text = document.string(value, from: bytes) {
                    short = []
                    JSONWriter.append(text.cut(toBytes: Self.shortenedBytes) + "…", to: &short)
                }
                add(short.span, as: use)
            } else if use == .notes, document.kind(value) == .array {
                for element in document.elements(of: value) {
                    add(bytes.extracting(document[element].range), as: use)
                }
            } else {
                add(bytes.extracting(document[value].range), as: use)
            }
        }
    }

    /// Adds a JSON value, as a note or under the current name.
    private mutating func add(_ value: Span<UInt8>, as use: Use) {
        if use == .notes {
            if !notes.isEmpty { notes.append(UInt8(ascii: ",")) }
            return notes.append(value)
        }
        members.append(members.isEmpty ? UInt8(ascii: "{") : UInt8(ascii: ","))
        let name = name
        JSONWriter.append(name.span, in: name.indices, to: &members)
        members.append(UInt8(ascii: ":"))
        members.append(value)
    }

    /// A near miss is at most one edit from a parameter, without case, separators and a trailing `[…]`.
    /// This rule decides an event's bytes: after a change, a retry would no longer be a duplicate.
    private mutating func useOfName() -> Use {
        if name.first == UInt8(ascii: "_") { return .dropped }
        if OutcomeDecision.isDecided(byName: name.span) { return .member }
        simplified.removeAll(keepingCapacity: true)
        for byte in name {
            switch Unicode.Scalar(byte) {
            case "[": return useOfSimplifiedName()
            case "_", "-", ".", " ": break
            case "A"..."Z": simplified.append(byte | 0x20)
            default: simplified.append(byte)
            }
        }
        return useOfSimplifiedName()
    }

    private func useOfSimplifiedName() -> Use {
        for (isNotes, parameter) in Self.simplifiedParameters
        where Self.isWithinOneEdit(simplified, parameter) {
            return isNotes ? .notes : .member
        }
        return .dropped
    }

    /// Whether `Spelling.distance` is at most 1, in linear time and without allocations.
    static func isWithinOneEdit(_ left: [UInt8], _ right: [UInt8]) -> Bool {
        guard abs(left.count - right.count) <= 1 else { return false }
        let shorter = min(left.count, right.count)
        var (head, tail) = (0, 0)
        while head < shorter, left[head] == right[head] { head += 1 }
        while head + tail < shorter, left[left.count - 1 - tail] == right[right.count - 1 - tail] {
            tail += 1
        }
        let rest = max(left.count, right.count) - head - tail
        return rest <= 1
            || rest == 2 && left.count == right.count && left[head] == right[head + 1]
                && left[head + 1] == right[head]
    }
}
