import JSON
import Ledger
import Records

/// Users without a record register themselves as clients.
enum ClientRegistration {
    static func plan(
        _ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState
    ) throws(Refusal) -> RequestPlan {
        let user: UserRow = try Self.user(of: request.credential, state)
        var change = UserChange(id: user.id)
        UserParameters.readContact(into: &change, stored: user, &request.parameters)
        request.parameters.readViews()
        try request.parameters.validate()
        try authorize(user)
        // The leader decides whether this repeats a request, which then gets the first response.
        let isRepeated: Bool = user.records.contains(.client)
        let faults: [ParameterFault] = contactFaults(change)
        guard isRepeated || faults.isEmpty else {
            throw Refusal(.clientValidationFailed, faults: faults)
        }
        change.records = user.records.union(.client)
        var command: CommandPlan = DirectoryPlan.command(
            .directory(.registerClient(change)), subject: user.id.description,
            details: ["records": "client"], &request, bytes, state)
        command.owesMail = !isRepeated
        return .command(command)
    }

    /// Throws the refusal that a new, valid request would get, from the gateway or from the leader.
    static func check(_ credential: Credential, _ state: GatewayState) throws(Refusal) {
        let user: UserRow = try Self.user(of: credential, state)
        if user.records.contains(.client) { throw Refusal(.emailAlreadyRegistered) }
        try authorize(user)
    }

    private static func user(
        of credential: Credential, _ state: GatewayState
    ) throws(Refusal) -> UserRow {
        guard let session = credential.session, let user = state.directory?.user(session.user)
        else {
            throw Refusal(.permissionDenied, "Only a session registers its user.")
        }
        return user
    }

    /// Only users who never had a record may register. A client's request is left to the leader.
    private static func authorize(_ user: UserRow) throws(Refusal) {
        guard !user.records.contains(.client) else { return }
        guard user.records.isEmpty else {
            throw Refusal(
                .permissionDenied,
                "This user has an account type already. A cluster administrator gives another.")
        }
        guard user.standing.contains(.mayRegister) else { throw .keptOut }
    }

    /// Errors in well-formed parameters: a name without a letter, or an invalid phone number.
    private static func contactFaults(_ change: UserChange) -> [ParameterFault] {
        var faults: [ParameterFault] = []
        for (name, value) in [("first_name", change.firstName), ("last_name", change.lastName)] {
            guard !(value ?? "").contains(where: \.isLetter) else { continue }
            faults.append(ParameterFault(name, .notAllowed, "a name has a letter"))
        }
        if let phone = change.phone, !isPhoneNumber(phone) {
            faults.append(
                ParameterFault("phone", .notAllowed, "5 to 20 digits, and + - ( ) . / and space"))
        }
        return faults
    }

    private static func isPhoneNumber(_ text: String) -> Bool {
        let digits: ClosedRange<UInt8> = 0x30...0x39
        let digitCount: Int = text.utf8.count { digits.contains($0) }
        return (5...20).contains(digitCount)
            && text.utf8.allSatisfy { digits.contains($0) || "+-()./ ".utf8.contains($0) }
    }
}
