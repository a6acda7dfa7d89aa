import Crypto
import Gateway

extension GatewayServer {
    /// Logs the address, the gateway's size, and what this host cannot do.
    func logStart() {
        log.write(
            .info, "listens",
            [
                ("address", configuration.listen), ("loops", "\(configuration.loopCount)"),
                ("loop_memory_mib", "\(configuration.memory.totalBytes >> 20)"),
            ])
        if let problem = libraryProblem {
            log.write(
                .error, "cannot reach HTTP sinks, witnesses or mail servers", [("why", problem)])
        }
        if !Scrypt.isAvailable {
            log.write(
                .warning, "OpenSSL has no scrypt",
                [("effect", "logins and new passwords are refused; tokens work")])
        }
    }
}
