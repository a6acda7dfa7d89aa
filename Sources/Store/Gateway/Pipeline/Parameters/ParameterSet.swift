import Bytes
import HTTPWire
import JSON

/// What a request holds of one parameter.
enum ParameterValue: Equatable {
    case absent
    /// Text, unescaped, as a range of `ParameterSet.text`.
    case text(Range<Int>)
    /// A value of another type than string, as a node of `ParameterSet.document`.
    case value(node: Int)
}

/// The parameters of one request, out of its body and its query string. Reused.
struct ParameterSet {
    private static let namesByLength: [[(name: ParameterName, first: UInt8?)]] = (0..<32).map {
        length in
        ParameterName.allCases.filter { $0.text.utf8.count == length }.map {
            ($0, $0.text.utf8.first)
        }
    }

    private static let noValues: [ParameterValue] = ParameterName.allCases.map { _ in .absent }

    private(set) var document = JSONDocument(valueLimit: GatewayLimits.bodyValues)
    /// Whether `document` is this request's body, and an object.
    private(set) var hasBodyObject: Bool = false
    private(set) var query = QueryParameters()
    /// Names in the body, in its groups and in the query string.
    private var nameCount: Int = 0
    private var values: [ParameterValue] = []
    /// The unescaped text of string parameters; other code may append behind it.
    var text: [UInt8] = []

    init() {}

    subscript(name: ParameterName) -> ParameterValue { values[Self.place(name)] }

    /// Whether the text in `range` is empty.
    func isEmpty(_ name: ParameterName) -> Bool {
        if case .text(let range) = self[name] { range.isEmpty } else { false }
    }

    /// Replaces the value of a parameter by a text; nil removes it.
    mutating func replace(_ name: ParameterName, by value: String?) {
        let start = text.count
        text.append(contentsOf: value?.utf8 ?? "".utf8)
        values[Self.place(name)] = value == nil ? .absent : .text(start..<text.count)
    }

    /// A quick test: true if each name in the request gave a value to another one of `parameters`.
    func hasOnly(_ parameters: [RouteParameter]) -> Bool {
        var count: Int = 0
        for parameter in parameters where self[parameter.name] != .absent { count += 1 }
        return count == nameCount
    }

    /// Reads the parameters of a JSON body and a query string; the body wins. `queryBytes`: where the
    /// query is, if that is not where the body is. `mayBeEmpty`: an empty body or object will do.
    mutating func read(
        _ bytes: Span<UInt8>, body: Range<Int>, query queryRange: Range<Int>?,
        in queryBytes: [UInt8]? = nil, mayBeEmpty: Bool = false
    ) throws(Refusal) {
        reset()
        if !query.parameters.isEmpty { try? query.parse(bytes, in: 0..<0) }
        var count = 0
        if !body.isEmpty { count += try readBody(bytes, body) }
        if let queryRange {
            if let queryBytes {
                count += try readQuery(queryBytes.span, queryRange)
            } else {
                count += try readQuery(bytes, queryRange)
            }
        }
        nameCount += count
        if mayBeEmpty, body.isEmpty || hasBodyObject { return }
        guard count > 0 else { throw Refusal(.noParamsDecoded) }
    }

    private mutating func reset() {
        values.removeAll(keepingCapacity: true)
        values.append(contentsOf: Self.noValues)
        text.removeAll(keepingCapacity: true)
        hasBodyObject = false
        nameCount = 0
    }

    private mutating func readBody(
        _ bytes: Span<UInt8>, _ body: Range<Int>
    ) throws(Refusal) -> Int {
        let text = try BodyText.range(bytes, body)
        do {
            try document.parse(bytes, in: text)
        } catch {
            throw Refusal(
                .invalidEncodedParams,
                "The body is not well-formed JSON: \(error.kind.text) at byte "
                    + "\(error.offset - body.lowerBound).")
        }
        guard document.kind(document.root) == .object else { return 0 }
        hasBodyObject = true
        return readObject(document.root, bytes)
    }

    /// Reads the members of the object at `object`; returns how many it has.
    private mutating func readObject(_ object: Int, _ bytes: Span<UInt8>) -> Int {
        var count = 0
        var name = document.firstChild(of: object)
        while let current = name {
            count += 1
            let value = document.value(of: current)
            if let known = known(current, bytes), document.kind(value) != .null {
                set(known, to: value, bytes)
            } else if document.kind(value) == .object, isGroup(current, bytes) {
                readGroup(current, value, bytes)
            }
            name = document.nextName(after: current, in: object)
        }
        return count
    }

    private mutating func set(_ name: ParameterName, to value: Int, _ bytes: Span<UInt8>) {
        guard document.kind(value) == .string else {
            values[Self.place(name)] = .value(node: value)
            return
        }
        let start = text.count
        document.appendUnescaped(value, from: bytes, to: &text)
        values[Self.place(name)] = .text(start..<text.count)
    }

    // MARK: Groups: `{"page":{"size":10}}` is `page.size`

    func isGroup(_ name: Int, _ bytes: Span<UInt8>) -> Bool {
        document.equals(name, "page", in: bytes) || document.equals(name, "search", in: bytes)
            || document.equals(name, "sort", in: bytes)
    }

    /// Reads the members of the group at `object`; what stands under the whole name wins.
    private mutating func readGroup(_ group: Int, _ object: Int, _ bytes: Span<UInt8>) {
        guard let prefix = document.string(group, from: bytes) else { return }
        var member = document.firstChild(of: object)
        while let current = member {
            nameCount += 1
            let value = document.value(of: current)
            if let text = document.string(current, from: bytes), document.kind(value) != .null,
                let name = ParameterName.allCases.first(where: { $0.text == "\(prefix).\(text)" }),
                self[name] == .absent
            {
                set(name, to: value, bytes)
            }
            member = document.nextName(after: current, in: object)
        }
    }

    /// The parameter, of any route, that the name at this node of `document` spells.
    func known(_ name: Int, _ bytes: Span<UInt8>) -> ParameterName? {
        let node = document[name]
        guard !node.hasEscapes else {
            return ParameterName.allCases.first {
                document.equals(name, $0.text.utf8Span.span, in: bytes)
            }
        }
        let content = node.content
        guard content.count < Self.namesByLength.count else { return nil }
        for (candidate, first) in Self.namesByLength[content.count]
        where first == bytes[content.lowerBound]
            && bytes.equals(candidate.text.utf8Span.span, in: content)
        {
            return candidate
        }
        return nil
    }

    private mutating func readQuery(
        _ bytes: Span<UInt8>, _ range: Range<Int>
    ) throws(Refusal) -> Int {
        do {
            try query.parse(bytes, in: range)
        } catch {
            throw Refusal(error, inQuery: range)
        }
        for parameter in query.parameters {
            guard
                let name = ParameterName.allCases.first(where: {
                    query.text.span.equals($0.text.utf8Span.span, in: parameter.name)
                }), self[name] == .absent
            else { continue }
            let start = text.count
            text.append(contentsOf: query.text[parameter.value])
            values[Self.place(name)] = .text(start..<text.count)
        }
        return query.parameters.count
    }

    private static func place(_ name: ParameterName) -> Int { Int(name.rawValue) }
}

extension Refusal {
    init(_ defect: QueryDefect, inQuery range: Range<Int>) {
        self.init(
            .invalidEncodedParams,
            "The query string is malformed: \(defect.text(from: range.lowerBound)).")
    }
}
