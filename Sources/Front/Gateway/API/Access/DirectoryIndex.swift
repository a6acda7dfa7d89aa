import Bytes
import JSON
import Ledger
import Records

/// An `index` route over rows of the directory. They are all in memory, so the gateway searches,
/// filters, sorts and pages them itself.
struct DirectoryIndex<Row: Sendable>: Sendable {
    /// Something that rows can be searched, filtered and sorted by.
    struct Attribute: Sendable {
        let name: String
        let value: @Sendable (Row) -> String

        init(_ name: String, value: @escaping @Sendable (Row) -> String) {
            self.name = name
            self.value = value
        }
    }

    /// A row with the values of its attributes, in their order.
    private typealias Entry = (row: Row, values: [String])
    /// The position of an attribute, and a value that it must have.
    private typealias Filter = (attribute: Int, value: String)

    /// The first identifies a row, in cursors and in the view `summary`.
    let attributes: [Attribute]
    /// The rows that this reader may see.
    let rows: @Sendable (Authority, GatewayState) -> [Row]
    /// Writes a row as an object without secrets.
    let append: @Sendable (Row, GatewayState, inout [UInt8]) -> Void

    private static var cursorPrefix: String { "d/" }
    private var names: [String] { attributes.map(\.name) }

    /// The route `RESOURCE/index`. `row` describes what `append` writes.
    func route(
        _ resource: String, summary: String, options: Route.Options = [], row: Schema
    ) -> Route {
        let short: Schema = .object([.required(attributes[0].name, .text())])
        return Route(
            compatible: resource, "index", summary: summary, parameters: RouteParameter.index,
            options: options,
            data: .object([
                .required("results", .array(.either([row, short]))),
                .optional("count", .integer()), .optional("next", .text()),
            ])
        ) { request, bytes, state, _ throws(Refusal) in
            try self.plan(&request, bytes, state)
        }
    }

    private func plan(
        _ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        let query: IndexRequest = IndexRequest.read(
            &request.parameters, bytes, sorts: names, attributes: names)
        let filters: [Filter] = parseFilters(query.filters, &request.parameters)
        let cursor: String? = query.after.map { String(decoding: $0, as: UTF8.self) }
        if let cursor, !cursor.hasPrefix(Self.cursorPrefix) {
            request.parameters.fault(.pageAfter, .unrecognized, IndexRequest.cursorDetail)
        }
        try request.parameters.validateInDeclaredOrder()
        let visible: [Row] = rows(request.credential.authority, state)
        let found: [Entry] = sorted(matching(visible, query, filters), query)
        let first: Int = Self.offset(after: cursor, in: found) ?? query.skipped
        let page: Range<Int> = min(first, found.count)..<min(first + query.size, found.count)
        return DirectoryPlan.found(request, state, isCompressible: true) {
            appendPage(page, of: found, query, state, to: &$0)
        }
    }

    private func parseFilters(_ texts: [String], _ parameters: inout ParameterReader) -> [Filter] {
        var filters: [Filter] = []
        for text in texts {
            let parts: [String] = text.split(ascii: ":", maxSplits: 1)
            guard parts.count == 2, let attribute = names.firstIndex(of: parts[0]) else {
                parameters.fault(
                    .filters, .unrecognized,
                    "ATTRIBUTE:VALUE with one of \(names.joined(separator: ", "))")
                return []
            }
            filters.append((attribute, parts[1]))
        }
        return filters
    }

    private func matching(_ visible: [Row], _ query: IndexRequest, _ filters: [Filter]) -> [Entry] {
        var entries: [Entry] = visible.map { row in (row, attributes.map { $0.value(row) }) }
        if !query.term.isEmpty {
            let text: TextCondition = TextCondition(term: query.term, in: .all)
            let searched: [Int] = attributes.indices.filter {
                query.attributes?.contains(attributes[$0].name) ?? true
            }
            entries = entries.filter { entry in
                searched.contains { text.isFound(in: Array(entry.values[$0].utf8)) }
            }
        }
        for filter in filters {
            entries = entries.filter { entry in
                let values: [String] = entry.values[filter.attribute].split(ascii: ",")
                return values.contains { $0.hasSameBytes(as: filter.value) }
            }
        }
        return entries
    }

    private func sorted(_ entries: [Entry], _ query: IndexRequest) -> [Entry] {
        let isDescending: Bool = query.order == .desc
        guard let name = query.sortBy, let attribute = names.firstIndex(of: name) else {
            return isDescending ? Array(entries.reversed()) : entries
        }
        return entries.sorted { left, right in
            let (first, second) = (left.values[attribute], right.values[attribute])
            return isDescending ? second < first : first < second
        }
    }

    /// Where the page after a cursor begins; at the end if the cursor's row is gone.
    private static func offset(after cursor: String?, in entries: [Entry]) -> Int? {
        guard let name = cursor?.dropFirst(cursorPrefix.count) else { return nil }
        return entries.firstIndex { $0.values[0] == name }.map { $0 + 1 } ?? entries.count
    }

    private func appendPage(
        _ page: Range<Int>, of entries: [Entry], _ query: IndexRequest, _ state: GatewayState,
        to output: inout [UInt8]
    ) {
        var object: JSONObjectWriter = JSONObjectWriter(to: &output)
        object.name("results", to: &output)
        var array: JSONArrayWriter = JSONArrayWriter(to: &output)
        for entry in entries[page] {
            array.element(to: &output)
            if query.view == .full {
                append(entry.row, state, &output)
            } else {
                var summary: JSONObjectWriter = JSONObjectWriter(to: &output)
                summary.name(attributes[0].name, to: &output)
                JSONWriter.append(entry.values[0], to: &output)
                summary.close(to: &output)
            }
        }
        array.close(to: &output)
        if query.wantsCount { object.member("count", UInt64(entries.count), to: &output) }
        if page.upperBound < entries.count, let last = entries[page].last {
            let cursor: [UInt8] = Array((Self.cursorPrefix + last.values[0]).utf8)
            object.member("next", Base64.encode(cursor, alphabet: .urlSafe), to: &output)
        }
        object.close(to: &output)
    }
}
