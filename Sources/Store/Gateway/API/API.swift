extension Router {
    /// The routes of all features. Lists of services and permissions follow this order.
    package static let standard: Router = .init([
        EventRoutes.all, SearchRoutes.all, ReplayRoutes.all, ReportRoutes.all, ExportRoutes.all,
        ErasureRoutes.all, TokenRoutes.all, SessionRoutes.all, SignInRoutes.all, UserRoutes.all,
        ApplicationRoutes.all, RoleRoutes.all, DeploymentRoutes.all, AlertRoutes.all,
        SubscriptionRoutes.all, SinkRoutes.all, PermissionRoutes.all, ClusterRoutes.all,
        BackupRoutes.all, CopyRoutes.all, RecoveryRoutes.all, InvitationRoutes.all,
        MemberRoutes.all, RetentionRoutes.all, RetentionSettingRoutes.all, CaseHoldRoutes.all,
        ProofRoutes.all, HealthRoutes.all, ScriptRoutes.all, DismissalRoutes.all, MonitorRoutes.all,
        IncidentRoutes.all, TargetRoutes.all, PingRoutes.all, ProviderRoutes.all,
        MailServerRoutes.all, HeldEventRoutes.all,
    ])
}
