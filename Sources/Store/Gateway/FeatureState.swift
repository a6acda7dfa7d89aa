/// The state that features remember between requests. Everything else that a handler sees is
/// read-only.
package struct FeatureState {
    package var events: EventIngest = .init()
    package var warnings: SettingWarnings
    package var subscriptionUses: WaitingSubscriptionUses = .init()
    package var rateLimits: RateLimits
    package var refusedPosts: RefusedPosts = .init()
    /// nil until it is first requested.
    var openAPIDocument: [UInt8]?

    init(settings: GatewaySettings, seed: UInt64) {
        warnings = SettingWarnings(seed: seed)
        rateLimits = RateLimits(settings, seed: seed)
    }
}
