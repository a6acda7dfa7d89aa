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
            bytes += SessionJSON.object(
                session, text: credential.text, application: credential.application,
                isFull: requested.session == .full, state)
        }
        guard requested.application != .none,
            let row = state.directory?.application(credential.application)
        else { return }
        JSONWriter.appendRaw(",\"application\":", to: &bytes)
        var object = JSONObjectWriter(to: &bytes)
        object.member("id", UInt64(row.number), to: &bytes)
        object.member("slug", row.slug, to: &bytes)
        object.member("name", row.name, to: &bytes)
        if requested.application == .full {
            object.member("permissions", credential.authority.permissions, to: &bytes)
        }
        object.close(to: &bytes)
    }
}
