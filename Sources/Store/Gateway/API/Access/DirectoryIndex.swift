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

    struct Page {
        let rows: [Row]
        let hasMore: Bool
        /// The number of rows on all pages; nil unless the request asks for it.
        let count: Int?
    }

    /// The position of an attribute, and a value that it must have.
    private typealias Filter = (attribute: Int, value: String)

    /// The first identifies a row, in cursors and in the view `summary`.
    let attributes: [Attribute]
    /// The rows that this reader may see.
    let rows: @Sendable (Authority, GatewayState) -> [Row]
    /// A row as an object without secrets.
    let json: @Sendable (Row, GatewayState) -> JSONObject
    /// Finds a page of a large table, in the order of ids, without visiting other rows. The string
    /// is the id after which it begins.
    var pageByID: (@Sendable (Authority, GatewayState, IndexRequest, String?) -> Page)?

    private static var cursorPrefix: String { "d/" }
    private var names: [String] { attributes.map(\.name) }

    /// The route `RESOURCE/index`. `row` describes what `json` returns.
    func route(
        _ resource: String, summary: String, options: Route.Options = [], row: Schema
    ) -> Route {
        let short: Schema = .object([.required(attributes[0].name, .text())])
        let name = "Listed" + resource.prefix(1).uppercased() + resource.dropFirst().dropLast()
        return Route(
            compatible: resource, "index", summary: summary, parameters: RouteParameter.index,
            options: options,
            data: .object([
                .required("results", .array(.named(name, .either([row, short])))),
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
        let reader: Authority = request.credential.authority
        for filter in filters where names[filter.attribute] == "application" {
            try DirectoryScope.require(filter.value, isListedFor: request, state)
        }
        let after: String? = cursor.map { String($0.dropFirst(Self.cursorPrefix.count)) }
        let isInOrder: Bool = query.sortBy == nil || query.sortBy == attributes[0].name
        let page: Page
        if let pageByID, isInOrder, query.term.isEmpty, filters.isEmpty {
            page = pageByID(reader, state, query, after)
        } else {
            let visible: [Row] = rows(reader, state)
            let found: [Row] = sorted(matching(visible, query, filters), query)
            var first: Int = min(query.skipped, found.count)
            if let after { first = try offset(after: after, in: found, of: visible, query) }
            page = self.page(of: found, from: first, query)
        }
        return DirectoryPlan.found(
            data(of: page, query, state), request, state, isCompressible: true)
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

    private func matching(_ visible: [Row], _ query: IndexRequest, _ filters: [Filter]) -> [Row] {
        var found: [Row] = visible
        for filter in filters {
            found = found.filter { row in
                let values: [String] = attributes[filter.attribute].value(row).split(ascii: ",")
                return values.contains { $0.hasSameBytes(as: filter.value) }
            }
        }
        guard !query.term.isEmpty else { return found }
        let text = TextCondition(term: query.term, in: .all)
        let searched: [Attribute] = attributes.filter {
            query.attributes?.contains($0.name) ?? true
        }
        return found.filter { row in
            searched.contains { text.isFound(in: Array($0.value(row).utf8)) }
        }
    }

    private func sorted(_ found: [Row], _ query: IndexRequest) -> [Row] {
        let isDescending: Bool = query.order == .desc
        guard let attribute = attributes.first(where: { $0.name == query.sortBy }) else {
            return isDescending ? Array(found.reversed()) : found
        }
        let keys: [String] = found.map(attribute.value)
        let order: [Int] = keys.indices.sorted { left, right in
            isDescending ? keys[right] < keys[left] : keys[left] < keys[right]
        }
        return order.map { found[$0] }
    }

    /// Where the page after a cursor begins. A cursor has only an id, which gateways of every release
    /// understand. So in another order than that of the ids, its row has to exist.
    private func offset(
        after cursor: String, in found: [Row], of visible: [Row], _ query: IndexRequest
    ) throws(Refusal) -> Int {
        let id: (Row) -> String = attributes[0].value
        if let last = found.firstIndex(where: { id($0) == cursor }) { return last + 1 }
        if query.sortBy == attributes[0].name || query.sortBy == nil && pageByID != nil {
            return found.count { query.order == .desc ? id($0) > cursor : id($0) < cursor }
        }
        // The row may only have stopped matching.
        let ids: [String] = sorted(visible, query).map(id)
        guard let last = ids.firstIndex(of: cursor) else {
            let detail: String =
                "the last row of the previous page is gone: start again, or sort by "
                + attributes[0].name
            throw Refusal.judging([ParameterFault("page.after", .unrecognized, detail)])
        }
        let earlier: Set<String> = Set(ids[..<last])
        return found.count { earlier.contains(id($0)) }
    }

    private func page(of found: [Row], from first: Int, _ query: IndexRequest) -> Page {
        let end: Int = min(first + query.size, found.count)
        return Page(
            rows: Array(found[first..<end]), hasMore: end < found.count,
            count: query.wantsCount ? found.count : nil)
    }

    private func data(of page: Page, _ query: IndexRequest, _ state: GatewayState) -> JSONObject {
        let id = attributes[0]
        let results = page.rows.map { row -> JSONObject in
            query.view == .full ? json(row, state) : [id.name: id.value(row)]
        }
        var object: JSONObject = ["results": results, "count": page.count]
        if page.hasMore, let last = page.rows.last {
            let cursor: [UInt8] = Array((Self.cursorPrefix + id.value(last)).utf8)
            object.add("next", Base64.encode(cursor, alphabet: .urlSafe))
        }
        return object
    }
}

extension DirectoryIndex where Row: IndexedRow {
    /// The index of a large table. Its first attribute is the id; `visible` is what a reader may see.
    init(
        attributes: [Attribute],
        visible: @escaping @Sendable (Authority, GatewayState) -> RowSelection<Row>,
        json: @escaping @Sendable (Row, GatewayState) -> JSONObject
    ) {
        self.init(
            attributes: attributes, rows: { visible($0, $1).rows }, json: json,
            pageByID: { reader, state, query, after in
                Self.pageInOrder(of: visible(reader, state), after: after, query)
            })
    }

    private static func pageInOrder(
        of visible: RowSelection<Row>, after: String?, _ query: IndexRequest
    ) -> Page {
        let count: Int? = query.wantsCount ? visible.count : nil
        let cursor: Row.ID? = after.flatMap { Row.ID(Array($0.utf8).span) }
        guard after == nil || cursor != nil else {
            return Page(rows: [], hasMore: false, count: count)
        }
        let rows: [Row] = visible.page(
            after: cursor, skipped: after == nil ? query.skipped : 0, limit: query.size + 1,
            isDescending: query.order == .desc)
        return Page(
            rows: Array(rows.prefix(query.size)), hasMore: rows.count > query.size, count: count)
    }
}
