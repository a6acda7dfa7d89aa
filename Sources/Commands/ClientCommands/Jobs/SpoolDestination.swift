import Bytes
import CommandLine
import Crypto
import JSON
import Linux

/// The cluster and the writer that a run's events are meant for. It contains no secret.
struct SpoolDestination: Hashable, Sendable {
    /// URLs; none if they could not be determined.
    var gateways: [String] = []
    var application: String?
    /// The token's file or saved login.
    var tokenSource: String?
    /// A hash of the token; nil if it could not be read.
    var tokenHash: String?

    /// Whether its events may go through the connection of `other`. `identity` gives the cluster,
    /// application and user of a token by its hash, if a gateway has ever confirmed them.
    ///
    /// Tokens are replaced, so another token may stand in if it has the same identity. Of a token that
    /// never worked, only its source is known.
    func accepts<Failure: Error>(
        _ other: SpoolDestination, identity: (String) throws(Failure) -> String?
    ) throws(Failure) -> Bool {
        guard let otherHash = other.tokenHash, application == other.application,
            gateways.isEmpty || gateways.contains(where: other.gateways.contains)
        else { return false }
        if tokenHash == otherHash { return true }
        if let tokenHash, let own = try identity(tokenHash) {
            return try identity(otherHash) == own
        }
        return tokenSource != nil && tokenSource == other.tokenSource
    }

    /// Part of file names, so that the runs of other destinations need not be opened.
    var key: String {
        // The names of existing files were made without the closing brace.
        let bytes = Array(json.jsonBytes.dropLast())
        return Hex.encode(Array(SHA256().hash(bytes).prefix(8)))
    }

    var json: JSONObject {
        [
            "gateways": gateways.joined(separator: ","), "application": application,
            "token_source": tokenSource, "token_hash": tokenHash,
        ]
    }
}

/// The connection settings from the flags, even if they give no usable one.
struct JobConnection: Sendable {
    let destination: SpoolDestination
    let gateways: Result<Gateways, CommandFailure>

    /// Reads the token, and so may block.
    init(_ arguments: Arguments, application: String?) {
        var destination: SpoolDestination = Self.assumedDestination(arguments, application)
        do {
            let found = try Gateways(arguments, records: true)
            // Runs are spooled while the server on this host is down and publishes no address.
            destination.gateways = found.endpoints.map {
                $0.origin == .given ? $0.url.lowercased() : Endpoint.standard
            }
            destination.tokenSource = Self.tokenSource(arguments, usesLogin: found.usesLogin)
            let hash: [UInt8] = SHA256().hash(Array("daybook run\n\(found.token)".utf8))
            destination.tokenHash = Hex.encode(Array(hash.prefix(16)))
            gateways = .success(found)
        } catch {
            gateways = .failure(CommandFailure(error is UsageError ? .usage : .local, "\(error)"))
        }
        self.destination = destination
    }

    /// The destination, as far as it is known without reading a file.
    static func assumedDestination(
        _ arguments: Arguments, _ application: String?
    ) -> SpoolDestination {
        let namesGateway: Bool = arguments.origins["to"] == .flag
        let usesLogin: Bool =
            arguments.value("as") != nil && (arguments.origins["as"] == .flag || !namesGateway)
        let endpoints: [Endpoint]? =
            usesLogin && !namesGateway
            ? nil : try? Endpoint.list(arguments.value("to") ?? Endpoint.standard)
        return SpoolDestination(
            gateways: (endpoints ?? []).map { $0.url.lowercased() }, application: application,
            tokenSource: tokenSource(arguments, usesLogin: usesLogin))
    }

    private static func tokenSource(_ arguments: Arguments, usesLogin: Bool) -> String? {
        if usesLogin, arguments.origins["token-file"] != .flag {
            return arguments.value("as").map { "login " + $0 }
        }
        guard let file = arguments.value("token-file"), let path = try? Paths.absolute(file) else {
            return nil
        }
        // These mean another token in each process.
        let isDescriptor: Bool = ["/dev/fd/", "/dev/stdin", "/proc/"].contains {
            path.hasPrefix($0)
        }
        return isDescriptor ? nil : "file " + path
    }
}
