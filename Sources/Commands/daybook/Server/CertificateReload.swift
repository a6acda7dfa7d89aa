import CommandLine
import Linux
import Server

/// Reads a server's certificates again, for new connections. One that cannot be read changes nothing.
enum CertificateReload {
    static func peers(_ securities: [PeerSecurity]) {
        for case .mutual(let certificates) in securities {
            do throws(TLSFailure) {
                try certificates.renew()
                _ = StandardStream.error.offer("daybook: reloaded the peer certificate\n")
            } catch {
                _ = StandardStream.error.offer(
                    "daybook: cannot reload the peer certificate, keeping the old one: \(error)\n")
            }
        }
    }

    static func web(
        _ files: TLSFiles?, _ renewer: (TLSContext) -> Void, publishing local: LocalServer? = nil
    ) {
        guard let files else { return }
        do throws(TLSFailure) {
            let context = try TLSContext.web(files)
            renewer(context)
            local?.publish(context)
        } catch {
            _ = StandardStream.error.offer(
                "daybook: cannot reload the HTTPS certificate, keeping the old one: \(error)\n")
        }
    }
}
