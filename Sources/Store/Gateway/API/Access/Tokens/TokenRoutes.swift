import Ledger
import Records

/// The administration of tokens.
enum TokenRoutes {
    static let all: [Route] = [create, index, revoke]

    static let create: Route = .init(
        compatible: "tokens", "create", summary: "Create a token; its secret is shown once",
        parameters: [
            .optional(.name, .name), .optional(.kind, .slug), .optional(.permissions, .texts),
            .optional(.reach, .slug), .optional(.expiresAt, .slug),
        ],
        data: .object([
            .required("id", .id), .optional("token", .text()), .optional("expires_at", .time),
            .optional("reach", .reach),
        ])
    ) { request, bytes, state, _ throws(Refusal) in
        try TokenCreation.plan(&request, bytes, state)
    }

    static let index: Route = DirectoryIndex<TokenRow>(
        attributes: [
            .init("id") { $0.id.description },
            .init("application") { $0.application },
            .init("name") { $0.name },
            .init("kind") { $0.kind.slug },
            .init("created_at") { RFC3339.text($0.createdAt) },
            .init("state") { $0.revokedAt == nil ? "active" : "revoked" },
        ],
        visible: { reader, state in
            DirectoryScope(of: reader, "tokens", state).tokens(in: state.directory ?? Directory())
        },
        json: { token, state in TokenJSON.json(token, in: state.directory) }
    ).route("tokens", summary: "List tokens", row: TokenJSON.schema)

    static let revoke: Route = .init(
        compatible: "tokens", "revoke", summary: "Revoke a token permanently",
        parameters: [.required(.id, .id)], options: .destructive,
        data: .object([.required("id", .id), .required("revoked", .constant(true))])
    ) { request, bytes, state, _ throws(Refusal) in
        let id: TokenID = try tokenID(request.parameters.set)
        request.parameters.readViews()
        try request.parameters.validate()
        return .command(
            DirectoryPlan.command(.revokeToken(id), subject: "\(id)", &request, bytes, state))
    }

    /// The parameter `id`. An error in it is reported alone.
    private static func tokenID(_ set: ParameterSet) throws(Refusal) -> TokenID {
        let kind: ParameterFault.Kind
        switch set[.id] {
        case .absent: kind = .missing
        case .value: kind = .wrongType
        case .text(let range):
            if let id = TokenID(set.text.span.extracting(range)) { return id }
            kind = range.isEmpty ? .empty : .unknownID
        }
        throw Refusal.judging([ParameterFault("id", kind, "the 16 digits of a token's id")])
    }
}
