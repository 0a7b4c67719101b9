namespace GaleLb.Import.Keepalived;

/// <summary>The words of keepalived.conf, by its manual. Those that the readers convert count as harmless here.</summary>
internal static class KeepalivedVocabulary
{
    public const string NoGroups = "GaleLB moves each address by itself, so the addresses of this group can be on different replicas";
    public const string OneProcess = "GaleLB only checks that one such process exists; count them in exec";
    public const string NoStrictMode = "GaleLB has no strict mode, so the holder accepts packets to the address that keepalived may drop";

    private const string NoScripts = "GaleLB runs no script for this; follow galectl events";
    private const string NoTracking =
        "GaleLB moves an address when its replica fails or reaches no node, and for nothing else; see galectl addresses move";

    private const string Announcements = "GaleLB announces an address five times after a move, and then every 10 s";

    /// <summary>What a virtual server hands down to its real servers, and these to their checks.</summary>
    private const string OfChecks = "alpha connect_timeout delay_before_retry delay_loop retry nb_get_retry virtualhost warmup";

    public static readonly Vocabulary Top = new Vocabulary()
        .Harmless("""
            global_defs virtual_server virtual_server_group vrrp_instance vrrp_script vrrp_track_* track_file bfd_instance track_group
            instance use_pid_dir linkbeat_* child_wait_time namespace_with_ipsets vrrp_sync_group
            """)
        .Noted("static_ipaddress static_routes static_rules", "GaleLB does not set these; configure them on all replicas")
        .Noted("garp_group", Announcements)
        .Noted("interface_up_down_delays", "GaleLB has no such setting, so a short loss of the link can move an address")
        .Noted("SSL", "checks present no certificate; see cert_file and key_file in check")
        .Noted("net_namespace*", "GaleLB uses the namespace in which it is started")
        .Blocking("~* $*", "this is not expanded, so what it stands for is missing; write it out and import again");

    public static readonly Vocabulary Global = new Vocabulary()
        .Noted("vrrp_garp_* vrrp_gna_interval", Announcements)
        .Noted("vrrp_rt_priority", "GaleLB has no such setting; on a machine that stalls under load, raise failover_time")
        .Noted("vrrp_strict", NoStrictMode)
        .Noted("vrrp_startup_delay", "a replica can take addresses as soon as it reaches the others and passes its checks")
        .Noted("enable_snmp* enable_traps enable_dbus", "GaleLB has neither SNMP nor D-Bus; use its metrics or its REST API")
        .Harmless("""
            bfd_* checker_* config_save_dir data_use_instance dbus_* default_interface disable_local_igmp dynamic_interfaces enable_*
            fifo_write_* include_check log_* lvs_flush* lvs_id lvs_netlink_* lvs_timeouts max_auto_priority min_auto_priority_delay
            nftables* no_checker_emails no_email_faults notification_email_from process_* random_seed reload_* router_id rs_init_notifies
            script_user smtp_* snmp_socket tmp_config_directory umask vmac_* vrrp_* iproute_* json_* lvs_process_name
            set_supplementary_groups snmp_rs_* snmp_vs_* state_dump_file stats_dump_file use_symlink_paths v3_checksum_as_v2
            """)
        .Noted("notification_email", "GaleLB sends no mail; use its alert rules for Prometheus")
        .Noted("lvs_sync_daemon", "open connections survive a failover only if each entry of the quorum has source_addresses")
        .Noted("startup_script* shutdown_script* notify_fifo* lvs_notify_fifo* vrrp_notify_fifo vrrp_notify_fifo_script", NoScripts);

    public static readonly Vocabulary Instance = new Vocabulary()
        .Noted("garp_*", Announcements)
        .Noted("dont_track_primary", "GaleLB moves an address when the link of its interface is lost")
        .Harmless("""
            accept advert_int authentication check_unicast_src debug down_timer_adverts higher_prio_send_advert
            interface kernel_rx_buf_size linkbeat_use_polling lower_prio_no_advert mcast_* native_ipv6 no_accept nopreempt
            old_unicast_checksum preempt preempt_delay priority promote_secondaries skip_check_adv_addr smtp_alert state strict_mode
            unicast_* version virtual_ipaddress virtual_ipaddress_excluded virtual_router_id vmac_xmit_base
            auth_hmac no_virtual_ipaddress owner_ignore_adverts thread_timer_expired timer_expired_backup v3_checksum_as_v2
            """)
        .Noted("notify*", NoScripts)
        .Noted("track_*", NoTracking)
        .Noted("lvs_sync_daemon_interface", "open connections survive a failover only if each entry of the quorum has source_addresses")
        .Noted("use_vmac use_vmac_addr use_ipvlan", "the MAC address changes in a failover, so neighbours must accept its announcement")
        .Noted("virtual_routes virtual_rules vrf", "GaleLB sets no routes; set them on all replicas");

    /// <summary>For an instance or a sync group with floating addresses.</summary>
    public static readonly Vocabulary Floating = new Vocabulary(Instance)
        .Harmless("""
            group global_tracking sync_group_tracking_weight track_script track_process notify notify_master notify_backup notify_fault
            notify_stop
            """)
        .Noted("track_interface", "GaleLB follows only the link of the address; check other links in exec")
        .Noted("track_file track_bfd track_src_ip", "this does not move a floating address; check it in exec")
        .Noted(
            "virtual_routes virtual_rules",
            "GaleLB sets none; make them permanent in each machine's network configuration (docs/reference/addresses.md#routes)");

    public static readonly Vocabulary Script = new Vocabulary()
        .Harmless("script interval timeout weight rise fall user")
        .Noted("init_fail", "after a start, one passed check is enough to take an address that no working replica holds");

    public static readonly Vocabulary Process = new Vocabulary()
        .Harmless("process param_match full_command weight quorum")
        .Noted("delay fork_delay terminate_delay", "GaleLB looks for the process at each interval; set rise and fall in check for a delay")
        .Blocking("quorum_max", OneProcess);

    public static readonly Vocabulary VirtualServer = new Vocabulary()
        .Harmless($"""
            {OfChecks} ha_suspend hysteresis inhibit_on_failure ip_family lb_algo lb_kind lvs_method lvs_sched nat_mask omega flag-1 flag-2
            mh-fallback mh-port sh-fallback sh-port persistence_granularity persistence_timeout protocol real_server smtp_alert snmp_name
            sorry_server sorry_server_inhibit sorry_server_lvs_method ops
            """)
        .Noted("persistence_engine", "GaleLB does not read SIP, so it keeps a client with its node by its address")
        .Noted("quorum", "GaleLB uses the servers that are left, however few; min_nodes lets backup nodes help them")
        .Noted("quorum_up quorum_down", NoScripts);

    public static readonly Vocabulary RealServer = new Vocabulary()
        .Harmless(
            $"{OfChecks} inhibit_on_failure lvs_method smtp_alert snmp_name uthreshold weight {string.Join(' ', KeepalivedChecks.Kinds)}")
        .Noted("lthreshold", "a node gets connections again as soon as it is below its limit")
        .Noted("notify_up notify_down", NoScripts);

    public static readonly Vocabulary Check = new Vocabulary()
        .Harmless($"""
            {OfChecks} connect_ip connect_port enable_sni fast_recovery helo_name http_protocol log_all_failures name payload require_reply
            tls_compliant type url
            """)
        .Noted("bindto bind_if bind_port fwmark", "checks come from the private address of each replica, without a mark")
        .Noted("min_reply_length max_reply_length", "the length of the answer is not checked")
        .Blocking("host", "checks go to the server's own address and port; use connect_port");

    public static readonly Vocabulary Url = new Vocabulary()
        .Harmless("path regex regex_stack status_code tls_compliant virtualhost")
        .Blocking("digest", $"GaleLB computes no digest, so {ImportedChecks.WrongServers}; name a text of the page in expect")
        .Blocking("regex_*", $"GaleLB only looks for a text, so {ImportedChecks.WrongServers} or the reverse; rewrite expect");
}
