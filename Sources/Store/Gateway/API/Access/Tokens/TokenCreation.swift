import Crypto
import JSON
import Ledger
import Records
import Times

/// The handler of `tokens/create`.
enum TokenCreation {
    /// Permissions of one token. A longer list is refused.
    private static let permissionLimit: Int = 64

    static func plan(
        _ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        let maker: Credential = request.credential
        let kind: TokenKind = readKind(&request.parameters)
        let application: String = kind == .administrator ? "" : maker.application
        if kind != .administrator, application.isEmpty {
            request.parameters.fault(.application, .missing, "the token's application")
        }
        // An application's token gets from this role what the request leaves open.
        let role: RoleRow? = state.directory?.role(
            RoleAssignment(application: application, role: Directory.tokenRole))
        let name: String = readName(&request.parameters)
        let permissions: [String] =
            readPermissions(&request.parameters, bytes, state) ?? defaultPermissions(of: kind, role)
        let reach: Reach? = AccessParameters.reach(&request.parameters)
        let expiry: Timestamp? = readExpiry(&request, state)
        if kind == .ping { validatePingKey(name, permissions, reach, &request.parameters) }
        if kind == .administrator, reach == .own {
            let detail =
                "an administrator's token reaches all applications; make one of the kind app"
            request.parameters.fault(.reach, .notAllowed, detail)
        }
        request.parameters.readViews()
        try request.parameters.validate()
        guard permissions.allSatisfy(maker.authority.mayGrant) else {
            throw Refusal(
                .permissionDenied, "A token can only be given permissions that its maker holds.")
        }
        let entropy: Entropy = request.entropy()
        let id = TokenID(entropy.id)
        var row = TokenRow(
            id: id, kind: kind, application: application, name: name, permissions: permissions,
            secretDigest: state.hash.hash(entropy.secret), createdAt: .absent)
        row.expiresAt = expiry
        let usual = kind == .ping ? nil : role?.reach
        row.reach = kind == .administrator ? .all : reach ?? usual ?? .own
        row.maker = String(decoding: maker.writtenBy, as: UTF8.self)
        let text: String = TokenText(kind: kind, id: id, secret: entropy.secret).text
        return .command(
            DirectoryPlan.command(
                .createToken(row), subject: "\(id)", details: TokenJSON.json(row),
                reveal: .token(text),
                &request, bytes, state))
    }

    private static func defaultPermissions(of kind: TokenKind, _ role: RoleRow?) -> [String] {
        switch kind {
        case .application, .session: role?.permissions ?? []
        case .administrator: ["*"]
        case .ping: ["audit_events_fmp/create"]
        }
    }

    private static func validatePingKey(
        _ name: String, _ permissions: [String], _ reach: Reach?,
        _ parameters: inout ParameterReader
    ) {
        if name.isEmpty { parameters.fault(.name, .missing, "the host that will use the ping key") }
        if permissions != defaultPermissions(of: .ping, nil) {
            parameters.fault(.permissions, .notAllowed, "a ping key only reports runs")
        }
        if reach == .all { parameters.fault(.reach, .notAllowed, "a ping key only reports runs") }
    }

    /// A token that expires can make only tokens that do not outlast it. Its expiry is their default.
    private static func readExpiry(_ request: inout Request, _ state: GatewayState) -> Timestamp? {
        let limit: Timestamp? = state.directory?.token(request.credential.id)?.expiresAt
        guard let text = request.parameters.text(.expiresAt) else { return limit }
        let bytes: [UInt8] = Array(text.utf8)
        let times: TimeReading = request.times(state)
        let expiry: Timestamp
        do throws(TimeDefect) {
            expiry = try times.moment(try WrittenTime(bytes.span, 0..<bytes.count))
        } catch {
            request.parameters.fault(.expiresAt, .notATime, error.detail(of: bytes))
            return nil
        }
        if expiry <= request.time.wall {
            request.parameters.fault(.expiresAt, .notAllowed, "it must be in the future")
        } else if let limit, expiry > limit {
            let detail: String = "not after \(RFC3339.text(limit)), when its maker expires"
            request.parameters.fault(.expiresAt, .notAllowed, detail)
        }
        return expiry
    }

    private static func readKind(_ parameters: inout ParameterReader) -> TokenKind {
        switch parameters.set[.kind] {
        case .absent: return .application
        case .value: parameters.fault(.kind, .wrongType, "a string")
        case .text(let range):
            switch String(decoding: parameters.set.text[range], as: UTF8.self) {
            case "", "app": return .application
            case "admin": return .administrator
            case "ping": return .ping
            default: parameters.fault(.kind, .unrecognized, "app, admin or ping")
            }
        }
        return .application
    }

    /// Unlike `ParameterReader.text`, this reports both errors of a name that has both.
    private static func readName(_ parameters: inout ParameterReader) -> String {
        switch parameters.set[.name] {
        case .absent: return ""
        case .value:
            parameters.fault(.name, .wrongType, "a string")
            return ""
        case .text(let range):
            if range.count > ParameterReader.nameBytes {
                parameters.fault(.name, .tooLong, "\(ParameterReader.nameBytes) bytes at most")
            }
            let name = String(decoding: parameters.set.text[range], as: UTF8.self)
            if NewNames.hasControls(name) {
                parameters.fault(.name, .notAllowed, "no control characters")
            }
            return name
        }
    }

    /// nil if the request has no list.
    private static func readPermissions(
        _ parameters: inout ParameterReader, _ bytes: Span<UInt8>, _ state: GatewayState
    ) -> [String]? {
        guard case .value(let node) = parameters.set[.permissions] else {
            if parameters.set[.permissions] != .absent, !parameters.set.isEmpty(.permissions) {
                parameters.fault(.permissions, .wrongType, "an array of strings")
            }
            return nil
        }
        let permissions: [String] = permissionList(at: node, in: parameters.set, bytes)
        if AccessParameters.requireKnown(permissions, &parameters, state), permissions.isEmpty {
            parameters.fault(
                .permissions, .wrongType,
                "an array of 1 to \(permissionLimit) strings such as "
                    + "audit_events_fmp/create, audit_events_fmp/* or *")
        }
        return permissions
    }

    /// Empty unless the value is an array of well-formed permissions within the limits.
    private static func permissionList(
        at node: Int, in set: ParameterSet, _ bytes: Span<UInt8>
    ) -> [String] {
        guard set.document.kind(node) == .array else { return [] }
        var permissions: [String] = []
        var element: Int? = set.document.firstChild(of: node)
        while let current = element {
            guard let text = set.document.string(current, from: bytes),
                text.utf8.count <= ParameterReader.nameBytes, Permission.isWellFormed(text),
                permissions.count < permissionLimit
            else { return [] }
            permissions.append(text)
            element = set.document.next(after: current, in: node)
        }
        return permissions
    }
}
