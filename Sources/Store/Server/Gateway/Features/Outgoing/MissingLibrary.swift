import Delivery
import Gateway
import Ledger
import Linux
import Records

extension GatewayServer {
    /// Why this gateway cannot send what it is set up for, and what to install; nil if it can. A
    /// gateway that is set up for nothing never loads libcurl.
    var libraryProblem: String? {
        var schemes: [ServiceAddress.Scheme] = configuration.witnesses.map(\.address.scheme)
        if let mail = features.mail.delivery { schemes.append(mail.endpoint.scheme) }
        let hasStoredSecrets = core.state.directory?.secretKeyID != nil
        if configuration.sinks.secrets != nil && !hasOnlySyslogSinks || hasStoredSecrets
            || configuration.heartbeat != nil
        {
            schemes.append(.https)
        }
        return schemes.lazy.compactMap { CurlLibrary.problem(scheme: $0.rawValue) }.first
    }

    private var hasOnlySyslogSinks: Bool {
        guard let sinks = core.state.directory?.sinks, !sinks.isEmpty else { return false }
        return sinks.allSatisfy { $0.sink?.kind == .syslog }
    }
}
