/// The cluster's settings as JSON.
package enum ClusterSettingsJSON {
    static let schema: Schema = .object([.required("record_reads", .flag)])

    static func object(recordsReads: Bool) -> [UInt8] {
        Array("{\"record_reads\":\(recordsReads)}".utf8)
    }

    /// The settings as the directory has them now.
    package static func response(_ state: GatewayState) -> Response {
        .json(object(recordsReads: state.recordsReads))
    }
}
