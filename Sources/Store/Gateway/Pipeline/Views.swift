import JSON
import Ledger
import Records

/// How much of an object a response shows.
enum ViewDetail: String, CaseIterable, Sendable { case none, summary, full }

/// The parameters `application_view` and `session_view`.
struct RequestedViews: Equatable, Sendable {
    var application: ViewDetail = .none
    var session: ViewDetail = .none
}

extension RequestedViews {
    init(_ set: ParameterSet, _ faults: inout [ParameterFault]) {
        application = Self.detail(.applicationView, set, &faults)
        session = Self.detail(.sessionView, set, &faults)
    }

    private static func detail(
        _ name: ParameterName, _ set: ParameterSet, _ faults: inout [ParameterFault]
    ) -> ViewDetail {
        switch set[name] {
        case .absent: break
        case .value:
            faults.append(ParameterFault(name.text, .wrongType, "a string: none, summary or full"))
        case .text(let range):
            guard !range.isEmpty else { break }
            let slug = String(decoding: set.text[range], as: UTF8.self)
            if let detail = ViewDetail(rawValue: slug) { return detail }
            faults.append(ParameterFault(name.text, .unrecognized, "none, summary or full"))
        }
        return .none
    }
}

extension ParameterSet {
    /// Replaces the names of views that Daybook does not have, and returns those parameters. Clients
    /// use names of their own, such as `default`, and a wish about the response must not fail a request.
    mutating func replaceUnknownViews(of route: Route) -> [ParameterName] {
        guard
            self[.applicationView] != .absent || self[.sessionView] != .absent
                || self[.view] != .absent
        else { return [] }
        let unknown = route.parameters.filter { parameter in
            guard let names = parameter.kind.viewNames, case .text(let range) = self[parameter.name]
            else { return false }
            return !range.isEmpty && !names.contains { text[range].elementsEqual($0.utf8) }
        }
        for parameter in unknown {
            // The route's own `view` has a default. The others ask for an object that is not shown by default.
            replace(parameter.name, by: parameter.name == .view ? nil : ViewDetail.summary.rawValue)
        }
        return unknown.map(\.name)
    }
}

extension RouteParameter.Kind {
    /// The views that a parameter of this kind can name; nil if it names none.
    var viewNames: [String]? {
        switch self {
        case .view: ViewDetail.allCases.map(\.rawValue)
        case .rowView: ViewDetail.allCases.map(\.rawValue) + ["list"]
        default: nil
        }
    }
}

/// The members `session` and `application` of an envelope, already encoded.
package struct Views: Sendable, Equatable {
    static let applicationSchema: Schema = .named(
        "ApplicationView",
        .object([
            .required("id", .integer()), .required("slug", .text()), .required("name", .text()),
            .optional("permissions", .array(.text())),
        ]))

    /// `,"session":{…},"application":{…}`, or a part of it.
    private(set) var bytes: [UInt8] = []
    /// Whether they show the session, and its token with it.
    private(set) var hasToken: Bool = false

    package init() {}

    init(_ requested: RequestedViews, of credential: Credential, _ state: GatewayState) {
        if requested.session != .none, let session = credential.session {
            hasToken = true
            JSONWriter.appendRaw(",\"session\":", to: &bytes)
            SessionJSON.json(
                session, text: credential.text, application: credential.application,
                isFull: requested.session == .full, state
            ).appendJSON(to: &bytes)
        }
        guard requested.application != .none,
            let row = state.directory?.application(credential.application)
        else { return }
        JSONWriter.appendRaw(",\"application\":", to: &bytes)
        let application: JSONObject = [
            "id": row.number, "slug": row.slug, "name": row.name,
            "permissions": requested.application == .full ? credential.authority.permissions : nil,
        ]
        application.appendJSON(to: &bytes)
    }
}
