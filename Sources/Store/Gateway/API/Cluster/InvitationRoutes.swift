import Bytes
import Crypto
import HTTPWire
import Ledger
import Records

// Invariants:
// - the archive is sent only over TLS, and only after the log has bound the invitation to the caller's key
// - an invitation is no token: no other route takes it, and no permission stands in for it
// - the log has the hash of an invitation's proof, so a new authority for peers voids all invitations

/// The routes of `daybook host invite` and `daybook host join`.
enum InvitationRoutes {
    static let all: [Route] = [create, status, fetch]

    static let create: Route = .init(
        [.post], "/v1/cluster/invitations",
        summary: "Invite a host to join as a learner that the cluster then promotes",
        permission: ("members", "create"), body: .parameters,
        parameters: [
            NodeParameters.node, .required(.digest, .slug), .required(.proof, .slug),
            .optional(.reason, .text(200, isName: true)),
        ],
        options: .destructive, response: .json(InvitationJSON.schema)
    ) { request, bytes, state, _ throws(Refusal) in
        try ProviderRoutes.requireAdministrator(request)
        try request.readBody(bytes)
        let node = try NodeParameters.node(in: request.parameters.set, bytes)
        let digest = readHex(.digest, &request.parameters) ?? []
        let proof = readHex(.proof, &request.parameters) ?? []
        let reason = request.parameters.text(.reason)
        try request.parameters.validateInDeclaredOrder()
        let key = try read(state) { try $0.invitationKey() }
        let expected = HostSecrets.proof(node: node, digest: digest, key: key)
        // Hashing both keeps the time of the comparison from revealing the proof.
        guard !key.isEmpty, state.hash.hash(proof) == state.hash.hash(expected) else {
            throw Refusal(
                .permissionDenied,
                "An invitation needs this host's files. Run `daybook host invite` there, as root.")
        }
        let end = request.time.wall.advanced(byMicroseconds: InvitationRow.lifetimeMicroseconds)
        var row = InvitationRow(
            node: node, secretDigest: Digest(state.hash.hash(proof)), expiresAt: end)
        if let known = state.directory?.invitations.row(node),
            known.secretDigest == row.secretDigest
        {
            row = known
        }
        return .command(
            request.command(
                .directory(.invitation(.create(row))), auditedAs: "members/invite",
                subject: "\(node)", details: InvitationJSON.json(row, reason: reason), bytes,
                then: .respond(.json(InvitationJSON.json(row)))))
    }

    static let status: Route = .init(
        [.post], "/v1/cluster/join/status",
        summary: "Show an invited host the release, the time and the members", permission: nil,
        access: .open, body: .parameters,
        parameters: [NodeParameters.node, .required(.secret, .slug), .optional(.key, .slug)],
        options: .unrecorded, response: .json(InvitationJSON.statusSchema),
        extraStatuses: [401, 403, 503]
    ) { request, bytes, state, _ throws(Refusal) in
        let (joiner, now) = (try Joiner(&request, bytes, state), request.time.wall)
        // Catching up may take longer than the invitation lasts.
        if !joiner.hasFetched { try joiner.validate(at: now) }
        return .withStatus(showsAddresses: true) {
            .json(InvitationJSON.status(of: joiner.node, $0, at: now))
        }
    }

    static let fetch: Route = .init(
        [.post], "/v1/cluster/join",
        summary: "Bind an invitation to a host's key, and send that host the cluster's keys",
        permission: nil, access: .open, body: .parameters,
        parameters: [NodeParameters.node, .required(.secret, .slug), .required(.key, .slug)],
        response: .media("application/x-tar"), extraStatuses: [401, 403, 503]
    ) { request, bytes, state, _ throws(Refusal) in
        let joiner = try Joiner(&request, bytes, state)
        try joiner.validate(at: request.time.wall)
        guard let key = joiner.keyDigest else { throw Refusal(.missingParam) }
        // The files are read first, so that a missing one does not use up the invitation.
        let archive = try read(state) { try $0.archive(joiner.node) }
        // The id is random even with an `Idempotency-Key`: the leader validates no repeated command.
        let command = DirectoryCommand(
            request: request.entropy().request, author: TokenID(0),
            change: .directory(
                .invitation(.fetch(joiner.node, secretDigest: joiner.secretDigest, keyDigest: key)))
        )
        let record = RecordEncoder.administration(
            action: "members/join", subject: "\(joiner.node)", details: Array("{}".utf8),
            application: "", writtenBy: InvitationChange.writer)
        let response = Response(status: 200, contentType: "application/x-tar", body: archive)
        return .command(
            CommandPlan(
                command: command, record: record ?? [], surface: .native, then: .respond(response)))
    }

    /// The sender of a request that presents an invitation.
    private struct Joiner {
        let node: NodeID
        let secretDigest: Digest
        let keyDigest: Digest?
        private let book: InvitationBook

        init(_ request: inout Request, _ bytes: Span<UInt8>, _ state: GatewayState) throws(Refusal)
        {
            try request.readBody(bytes)
            node = try NodeParameters.node(in: request.parameters.set, bytes)
            let digest = state.hash.hash(readHex(.secret, &request.parameters) ?? [])
            let key = (try? state.hostSecrets?.invitationKey()) ?? []
            secretDigest = Digest(
                state.hash.hash(HostSecrets.proof(node: node, digest: digest, key: key)))
            keyDigest = readHex(.key, &request.parameters).map { Digest(state.hash.hash($0)) }
            try request.parameters.validateInDeclaredOrder()
            guard request.isEncrypted else {
                throw Refusal(.permissionDenied, "An invitation is accepted only over HTTPS.")
            }
            guard let book = state.directory?.invitations, !state.isSilent(at: request.time.now)
            else { throw Refusal(.notReady) }
            self.book = book
        }

        var hasFetched: Bool {
            guard let row = book.row(node), let keyDigest else { return false }
            return row.secretDigest == secretDigest && row.keyDigest == keyDigest
        }

        func validate(at now: Timestamp) throws(Refusal) {
            do throws(DirectoryObjection) {
                try book.validateFetch(
                    of: node, secretDigest: secretDigest, keyDigest: keyDigest, at: now)
            } catch {
                throw error == .invitationUsed ? Refusal.invitationUsed : Refusal.unknownInvitation
            }
        }
    }

    private static func readHex(_ name: ParameterName, _ reader: inout ParameterReader) -> [UInt8]?
    {
        guard let text = reader.text(name) else { return nil }
        if let bytes = Hex.decode(text), bytes.count == Digest.byteCount { return bytes }
        reader.fault(name, .unrecognized, "64 hexadecimal digits")
        return nil
    }

    private static func read(
        _ state: GatewayState, _ file: (HostSecrets) throws -> [UInt8]
    ) throws(Refusal) -> [UInt8] {
        guard let secrets = state.hostSecrets else {
            throw Refusal(
                .permissionDenied,
                "This server accepts no invitations. `daybook host invite` sets one up for them.")
        }
        do { return try file(secrets) } catch {
            throw Refusal(.permissionDenied, "The inviting host cannot read its files: \(error)")
        }
    }
}
