import JSON
import Ledger
import Records

/// The fields of a role that a request sets; nil for those it omits.
struct RoleSettings {
    static let declared: [RouteParameter] = [
        .required(.slug, .slug), .optional(.name, .name), .optional(.permissions, .texts),
        .optional(.reach, .slug),
    ]

    private(set) var name: String?
    private(set) var permissions: [String]?
    private(set) var reach: Reach?

    init() {}

    /// Errors are collected in `parameters`.
    init(
        of role: RoleAssignment, _ parameters: inout ParameterReader, _ bytes: Span<UInt8>,
        _ state: GatewayState
    ) {
        name = NewNames.name(.name, stored: state.directory?.role(role)?.name, &parameters)
        permissions = Self.readPermissions(&parameters, bytes, state)
        reach = AccessParameters.reach(&parameters)
    }

    /// The log keeps the command's name forever, so the event has it too, where a search finds it.
    var auditDetails: JSONObject {
        ["permissions": permissions?.joined(separator: ","), "name": name]
    }

    private static func readPermissions(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>, _ state: GatewayState
    ) -> [String]? {
        guard let permissions = parameters.texts(.permissions, bytes) else { return nil }
        guard permissions.allSatisfy(Permission.isWellFormed) else {
            parameters.fault(
                .permissions, .unrecognized,
                "strings such as audit_events_fmp/create, audit_events_fmp/* or *")
            return nil
        }
        return AccessParameters.requireKnown(permissions, &parameters, state) ? permissions : nil
    }
}
