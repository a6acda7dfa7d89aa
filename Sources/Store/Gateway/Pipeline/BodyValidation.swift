import HTTPWire

extension Route {
    /// Refuses a body whose media type or encoding the route does not take.
    func validateContentType(
        _ head: HTTPHead, _ bytes: Span<UInt8>
    ) throws(Refusal) {
        switch body {
        case .none: return
        case .output: break
        case .parameters:
            guard MediaType.isJSON(head.contentType, bytes) else {
                throw Refusal(.invalidContentType)
            }
        case .sensitive:
            guard MediaType.isText(head.contentType, bytes) else {
                throw Refusal(
                    .invalidContentType,
                    "This route takes text/plain: the parameters' JSON in base64.")
            }
        case .events:
            guard
                MediaType.isJSON(head.contentType, bytes)
                    || MediaType.isNDJSON(head.contentType, bytes)
            else {
                throw Refusal(
                    .invalidContentType,
                    "This route takes application/x-ndjson, or application/json with an array.")
            }
        }
        _ = try ContentCoding.isGzip(head, bytes)
    }

    /// The refusal of a body over the limit.
    func oversize(_ head: HTTPHead, _ bytes: Span<UInt8>) -> Refusal {
        let limit = "This route takes \(bodyLimit) bytes at most"
        guard (try? ContentCoding.isGzip(head, bytes)) == true else {
            return Refusal(.payloadTooLarge, limit + ".")
        }
        return Refusal(
            .payloadTooLarge,
            limit
                + ", packed and unpacked. Without a good token in the header Authorization a body "
                + "may unpack to \(GatewayLimits.unidentifiedBodyBytes) bytes.")
    }
}
