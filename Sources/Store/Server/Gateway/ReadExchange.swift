import Gateway
import Records

/// A request's `GatewayReader`, with copies of the properties that the loop needs while the reader is
/// on a worker thread.
final class ReadExchange {
    /// nil while the reader is on a worker thread.
    var reader: (any GatewayReader)?
    let grant: EventAccess?
    let surface: Route.Surface
    let isStream: Bool
    var heldBytes: Int = 0

    init(_ reader: any GatewayReader) {
        self.reader = reader
        (grant, surface, isStream) = (reader.grant, reader.surface, reader.stream != nil)
    }
}
