import Bytes
import Queries
import Records

/// The parameters common to all `index` routes.
struct IndexRequest {
    enum Order: String, CaseIterable { case asc, desc }
    enum Revisions: String, CaseIterable { case newest, any }

    /// Rows of a page where nothing else is asked for, and at most.
    static let standardSize = 50
    /// Rows of a page of a search. More is refused.
    static let largestSize = 1_000
    /// Filters of a search. More are refused.
    static let filterLimit = 16

    var view = ViewDetail.full
    /// Whether events are returned as whole rows without their notes.
    var isListing = false
    var term = ""
    /// nil: all that can be searched.
    var attributes: [String]?
    var filters: [String] = []
    /// The parameter `q` of an event search.
    var query: String = ""
    /// The moment from which its relative times count; nil without a query, or if it may have none.
    var queryTime: Timestamp?
    /// `query` as it was read.
    var typedQuery: TypedQuery?
    var asOf: PastMoment?
    var writtenBy: String?
    var revisions: Revisions = .newest
    var skipsDamage: Bool = false
    var wantsCount = false
    var size = standardSize
    /// From 1; counts where no cursor is given.
    var number = 1
    var after: [UInt8]?
    /// After so many seconds what was found is answered; nil: when the answer is whole.
    var seconds: UInt64?
    var sortBy: String?
    var order: Order?

    var skipped: Int { (number - 1) * size }
    var eventUse: EventUse { asOf == nil && revisions == .newest ? .index : .indexWithHistory }

    /// The `detail` of an invalid `page.after`.
    static let cursorDetail: String = "what `data.next` of an answer to the same search was"

    /// Reads the parameters of an index and its views, and adds their errors to `parameters`. `sorts`
    /// and `attributes` are the valid values of `sort.by` and `search.attributes`.
    static func read(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>, sorts: [String],
        attributes: [String]
    ) -> IndexRequest {
        var request = IndexRequest()
        if parameters.route.parameter(.view).kind == .rowView,
            case .text(let range) = parameters.set[.view],
            parameters.set.text[range].elementsEqual("list".utf8)
        {
            request.isListing = true
        } else {
            request.view = parameters.choice(.view, ViewDetail.full)
        }
        request.readConditions(&parameters, bytes, attributes: attributes)
        request.wantsCount = parameters.flag(.count) ?? false
        let sizes: ClosedRange<Int64> = 1...Int64(largestSize)
        request.size = parameters.number(.pageSize, in: sizes, bytes).map(Int.init) ?? standardSize
        request.number = parameters.number(.pageNumber, in: 1...1_000_000, bytes).map(Int.init) ?? 1
        if let text = parameters.text(.pageAfter) {
            request.after = Base64.decode(text)
            if request.after == nil { parameters.fault(.pageAfter, .unrecognized, cursorDetail) }
        }
        request.sortBy = parameters.text(.sortBy)
        if let name = request.sortBy, !sorts.contains(name) {
            parameters.fault(.sortBy, .unrecognized, sorts.joined(separator: ", "))
        }
        if parameters.set[.sortOrder] != .absent {
            request.order = parameters.choice(.sortOrder, Order.asc)
        }
        parameters.readViews()
        return request
    }

    /// Reads `search` and `filters`. `valid` has the names that `search.attributes` may have.
    mutating func readConditions(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>, attributes valid: [String]
    ) {
        term = parameters.text(.searchTerm) ?? ""
        attributes = parameters.texts(.searchAttributes, bytes)
        if let unknown = attributes?.first(where: { !valid.contains($0) }) {
            parameters.fault(
                .searchAttributes, .unrecognized,
                "\(unknown) is none of \(valid.joined(separator: ", "))")
        }
        filters = parameters.texts(.filters, bytes, limit: Self.filterLimit) ?? []
    }
}
