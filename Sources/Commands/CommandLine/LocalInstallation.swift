package import Diagnosis
import Linux

extension Installation {
    /// The image sets it.
    package static let containerVariable: String = "DAYBOOK_CONTAINER"

    /// The installation of `serve` on this host, as far as the environment shows it.
    package static var local: Installation {
        var installation = Installation.serve
        installation.isContainer = Environment.value(containerVariable) == "true"
        installation.hasHostList = Environment.value("DAYBOOK_CLUSTER_HOSTS")?.isEmpty == false
        return installation
    }
}
