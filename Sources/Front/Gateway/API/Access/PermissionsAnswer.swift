import JSON
import Ledger
import Records

// `GET /v1/permissions`: what somebody may do, found by judging as if the requests came.

/// Whose things are reached with a permission.
enum PermittedReach: String {
    /// One's own: sessions, and events that one wrote.
    case oneself = "self"
    /// Those of the application.
    case own
    case all
}

extension GatewayCore {
    func answer(
        about query: NativeQuery, _ reader: Credential
    ) throws(Refusal) -> Answer {
        let subject = try subject(query, reader)
        let wanted = query.text("route").map { String(decoding: $0, as: UTF8.self) }
        let operations = RouteTable.operations.filter { operation in
            wanted.map(operation.isNamed) ?? operation.needsToken
        }
        guard !operations.isEmpty else {
            throw Refusal.judging([
                ParameterFault(
                    "route", .unknownID, "resource/action, or a path of /openapi.json")
            ])
        }
        var body: [UInt8] = []
        var object = JSONObjectWriter(to: &body)
        object.member("kind", subject.kind.rawValue, to: &body)
        object.member("who", subject.name, to: &body)
        if let email = subject.email { object.member("email", email, to: &body) }
        object.member(
            "administers_cluster", subject.credential.authority.administersCluster, to: &body)
        if let others = subject.others {
            object.name("applications", to: &body)
            var array = JSONArrayWriter(to: &body)
            for credential in others {
                array.element(to: &body)
                var element = JSONObjectWriter(to: &body)
                append(operations, credential, isOver: false, &element, to: &body)
                element.close(to: &body)
            }
            array.close(to: &body)
        } else {
            append(operations, subject.credential, isOver: subject.isOver, &object, to: &body)
        }
        object.close(to: &body)
        return Self.json(body)
    }

    /// Appends the members `application` and `operations`.
    private func append(
        _ operations: [PermittedOperation], _ credential: Credential, isOver: Bool,
        _ object: inout JSONObjectWriter, to output: inout [UInt8]
    ) {
        object.member("application", credential.application, to: &output)
        object.name("operations", to: &output)
        var array = JSONArrayWriter(to: &output)
        for operation in operations {
            array.element(to: &output)
            append(operation, credential, isOver: isOver, to: &output)
        }
        array.close(to: &output)
    }

    private func append(
        _ operation: PermittedOperation, _ credential: Credential, isOver: Bool,
        to output: inout [UInt8]
    ) {
        var object = JSONObjectWriter(to: &output)
        object.member("operation", operation.name, to: &output)
        object.member("routes", operation.paths, to: &output)
        do throws(Refusal) {
            if isOver, operation.needsToken { throw Refusal(.invalidToken) }
            let reach = try reach(credential, operation)
            object.member("may", true, to: &output)
            if let reach { object.member("reach", reach.rawValue, to: &output) }
        } catch {
            object.member("may", false, to: &output)
            object.member("why", error.message, to: &output)
        }
        object.close(to: &output)
    }

    /// What the credential reaches with the operation; nil where that is no question. Throws what a request
    /// would be refused with.
    func reach(
        _ credential: Credential, _ operation: PermittedOperation
    ) throws(Refusal) -> PermittedReach? {
        for route in operation.routes.prefix(1) {
            try judgeDeployment(route)
            guard route.needsToken else { return nil }
            try judgeRecord(credential, for: route)
            try authorize(credential, for: route)
            switch route.action {
            case .registerClient:
                let user = try user(of: credential, "Only a session registers its user.")
                if user.records.contains(.client) { throw Refusal(.emailAlreadyRegistered) }
                try judgeRegistration(user)
                return .oneself
            case .changePassword:
                _ = try user(of: credential, "Only a session changes its user's password.")
                return .oneself
            default: break
            }
        }
        guard let permission = operation.permission else { return nil }
        do throws(Refusal) {
            try authorize(credential.authority, permission)
        } catch {
            if permission.action == "revise" { return try reachOfOwner(credential) }
            // What the route let through all the same is one's own.
            guard !operation.routes.isEmpty, credential.session != nil else { throw error }
            return .oneself
        }
        return credential.authority.reach(of: permission)
    }

    /// Whose events are revised without the permission for it: by tokens those of the application, by people
    /// what they own.
    private func reachOfOwner(_ credential: Credential) throws(Refusal) -> PermittedReach {
        try authorize(credential.authority, ("audit_events_fmp", "create"))
        guard knowsOwners else { return .all }
        return credential.authority.kind == .session ? .oneself : .own
    }
}

extension PermittedOperation {
    fileprivate var needsToken: Bool { routes.first?.needsToken ?? true }
}

extension Authority {
    /// Whose things it reaches with a permission that it holds.
    fileprivate func reach(of permission: (resource: String, action: String)) -> PermittedReach {
        let (resource, action) = permission
        if ["audit_events_fmp", "events", "administration"].contains(resource) {
            return reach(resource, action) == .all ? .all : .own
        }
        return isOfCluster || Permission.isOfCluster(resource, action) ? .all : .own
    }
}
