import CommandLine
import Diagnosis
import Linux
import StoreCommands

/// Whether `serve` takes plain HTTP from other machines, unless it is given a certificate.
///
/// In a container, the store decides if no setting does. One that has the mark `https-only` from its
/// founding refuses plain HTTP. Any other may have clients that know nothing else.
enum PlainHTTP {
    case refused
    /// By `--insecure-plain-http`.
    case chosen
    /// By a container's store without the mark.
    case inherited

    static let flagName: String = "insecure-plain-http"

    init(_ arguments: Arguments) {
        if arguments.isSet(Self.flagName) {
            self = .chosen
        } else if Installation.local.isContainer, arguments.value(Self.flagName) == nil,
            // An empty variable also turns it off.
            Environment.value(ServiceSettings.flag(Self.flagName).variable) == nil,
            let root = arguments.value("data"), !Self.isMarked(root), !Self.isNew(root)
        {
            self = .inherited
        } else {
            self = .refused
        }
    }

    static func isMarked(_ root: String) -> Bool { SmallFile.exists(markPath(in: root)) }

    /// Durable on return. `owner`: that of the other files, if root makes them for somebody else.
    static func mark(_ root: String, owner: FileOwner? = nil) throws(SystemError) {
        try SmallFile.createDirectory(root)
        try SmallFile.writeDurably(markPath(in: root), [])
        try owner?.take(file: markPath(in: root))
    }

    private static func markPath(in root: String) -> String {
        "\(root)/\(StoredFile.httpsOnlyName)"
    }

    private static func isNew(_ root: String) -> Bool {
        if case .new? = try? StoreLayout(root) { true } else { false }
    }
}
