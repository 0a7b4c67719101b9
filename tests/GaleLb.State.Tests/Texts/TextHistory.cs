using System.Net;
using GaleLb.State.Addresses;
using GaleLb.State.Blocks;
using GaleLb.State.Commands;
using GaleLb.State.Forwarding;
using GaleLb.State.Keys;
using GaleLb.State.Log;
using GaleLb.State.Nodes;
using GaleLb.State.Pools;
using GaleLb.State.Scheduling;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Texts;

/// <summary>A history whose events, bans and stored answers contain every text that the state machine writes.</summary>
internal sealed class TextHistory
{
    private static readonly IPAddress Dns = IPAddress.Parse("192.0.2.1");
    private static readonly IPAddress Source = IPAddress.Parse("192.0.2.200");
    private static readonly MemberId One = new(0x11), Two = new(0x12);

    private readonly Cluster _cluster;
    private int _key;

    private TextHistory(uint version) => _cluster = Cluster.BootstrappedAt(
        version, new NodeHealthSettings { BlackListAfterFails = 2, BlackListExpiryMs = 20_000, ForgetAfterMs = 60_000 },
        Cluster.Service("web", 80), Cluster.Service("dns", 53, "192.0.2.1") with { Protocol = Protocol.Udp });

    /// <summary>Returns the state after the history, in which the answer to the n-th command has the idempotency key "key-n".</summary>
    public static ClusterState At(uint version)
    {
        TextHistory history = new(version);
        history.ChangeNodes();
        history.FailNodes();
        history.LoseAddresses();
        history.ChangeServices();
        history.MoveAddresses();
        history.ChangeSettings();
        history.KeepLastNodes();
        history.AddUnreadableEntries();
        if (version >= StateVersions.Pools)
            history.ClaimAddress();
        if (version >= StateVersions.GracefulChanges)
            history.RenameServices();
        if (version >= StateVersions.Restore)
            history.Do(RestoreState.Of(Cluster.Bootstrapped().State, force: true));
        if (version >= StateVersions.Tokens)
            history.ChangeAccess();
        if (version >= StateVersions.FloatingAddresses)
            history.ReleaseFloating();
        if (version >= StateVersions.HeldLists)
            history.KeepFailedNodes();
        if (version >= StateVersions.SafeDefaults)
            history.OutlastSilence();
        if (version >= StateVersions.EditsOnce)
            history.ReloadLate();
        return history._cluster.State;
    }

    private void ReloadLate()
    {
        ClusterSettings baseline = _cluster.State.Baseline, nothing = new(baseline.NodeHealth, []);
        Do(new ReloadSettings(baseline, [new(One, "")], One, baseline with { NodeHealth = new() { FlowGraceMs = 7 } }, nothing));
    }

    private void ChangeAccess()
    {
        Do(new AddToken(new("web", "node", "former", "digest")));
        ClusterState saved = _cluster.State;
        Do(new SetSecuredBy("next"));
        Do(new SetSecuredBy(""));
        Do(RestoreState.Of(saved, force: true));
        Do(new SetMachineOnly(IsOn: true));
        Do(new AddJoinToken(new("join-1", "join", "next", "digest"), ValidityMs: 60_000));
        Do(new InviteReplica(new("10.0.0.4:9090", default, Source: null), new("join-1", "join", "next", "digest")));
        Do(new SetMachineOnly(IsOn: false));
    }

    private void ReleaseFloating()
    {
        IPAddress address = IPAddress.Parse("192.0.2.234");
        Do(new ApplySettings(_cluster.State.Baseline with { Floating = [new("front", [address])] }, [], Prune: false, Overrides.Force));
        Do(new AssignAddress(address, default, default, default, new(1)));
    }

    private void KeepFailedNodes()
    {
        foreach (string service in _cluster.State.Services.Keys)
            Do(new RemoveService(service));
        ServiceDefinition shop = Cluster.Service("shop", 98) with { Nodes = new([new("blue")]), KeepsFailedNodes = true };
        Do(new AddService(shop));
        foreach ((string node, string address) in new[] { ("blue", "10.0.8.1"), ("green", "10.0.8.2") })
        {
            Do(new DefineNode(new(node, IPAddress.Parse(address), 0, 100, [])));
            Do(new NodeRoutable(node, Seen(node)));
        }

        Do(new ReplaceService(shop with { Nodes = new([new("green")]) }));
        Do(new ServiceChecked("shop", _cluster.State.Services["shop"].CheckChange, []));
        Do(new NodeServiceHealth("blue", Seen("blue"), ["shop"]));
        Do(new NodeClosedPorts("blue", Seen("blue"), ["shop"]));
        Do(new NodeClosedPorts("blue", Seen("blue"), []));
    }

    private void OutlastSilence()
    {
        Do(new AddService(Cluster.Shared("mail", 25)));
        Do(new NodeRegister("quiet", LogIndex.Zero, Cluster.At("10.0.8.3"), Serving: true));
        Do(new NodeRoutable("quiet", Seen("quiet")));
        Do(new NodeSpared("quiet", Seen("quiet"), ["mail"]));
        Do(new DrainNode("quiet", Force: true));
        Do(new NodeDown("quiet", Seen("quiet"), DownReason.Leaving));
        _cluster.Wait(_cluster.State.NodeHealth.ForgetAfterMs);
        Do(new NodeSilentFlowsRefused("quiet", Seen("quiet")));
        Do(new NodeForget("quiet", Seen("quiet")));
        Do(new NodeRegister("quiet", LogIndex.Zero, Cluster.At("10.0.8.3"), Serving: true));
    }

    private void RenameServices()
    {
        ClusterSettings file = _cluster.State.Baseline;
        foreach (string name in new[] { "former", "renamed" })
            Do(new ApplySettings(file with { Services = [Cluster.Service(name, 99)] }, [], Prune: false, Overrides.Force));
    }

    private void ClaimAddress()
    {
        AddressRange range = AddressRange.Parse("198.51.100.7");
        Do(new ApplySettings(_cluster.State.Baseline with { Pools = [new("public", [range])] }, [], Prune: false, Overrides.Force));
        Do(new ChangeClaims("prod", LogIndex.Zero, 0, [], [new KeyAddress("default/web", range.First)]));
        if (_cluster.State.StateVersion >= StateVersions.GroupBindings)
            Do(new BindGroup("prod", "first:galelb.io/lb", ""));
    }

    private void ChangeNodes()
    {
        _cluster.Machine.Apply(_cluster.State.AppliedIndex.Next(), new Term(7), EntryKind.Empty, default);
        _cluster.WithRoutable(5);
        if (_cluster.State.StateVersion >= StateVersions.HeldChanges)
        {
            ServiceDefinition web = _cluster.State.Services["web"].Definition;
            Do(new ReplaceService(web with { TargetPort = 9 }));
            Do(new ServiceChecked("web", _cluster.State.Services["web"].CheckChange, []));
            Do(new ReplaceService(web));
            _cluster.Pass("web");
        }
        if (_cluster.State.StateVersion >= StateVersions.SecondAddresses)
        {
            Do(new NodeSecondAddress("node-1", Seen("node-1"), IPAddress.Parse("fd00::1"), ["web"]));
            Do(new NodeSecondAddress("node-1", Seen("node-1"), IPAddress.Parse("fd00::1"), []));
        }

        if (_cluster.State.StateVersion >= StateVersions.Findings)
        {
            Do(new RecordFinding(new("node_silent", "web", "node-1", "", ""), IsRaised: true, "why"));
            Do(new SetBypass("node-1", "web", IsBypassed: true));
            Do(new RecordFinding(new("node_silent", "web", "node-1", "", ""), IsRaised: false, ""));
        }
        Do(new NodeRegister("node-1", Seen("node-1"), Cluster.At("10.0.1.1", 2, 50, 8080, "dns", "web"), Serving: true));
        Do(new NodeRegister("node-1", Seen("node-1"), Cluster.At("10.0.1.1", 2, 50, 8080), Serving: true));
        Do(new NodeRegister("node-1", Seen("node-1"), Cluster.At("10.0.1.1", 2, 50, 8080), Serving: true));
        Do(new NodeRoutable("node-1", Seen("node-1")));
        Do(new NodeServiceHealth("node-1", Seen("node-1"), ["dns", "web"]));
        Do(new NodeServiceHealth("node-1", Seen("node-1"), []));
        if (_cluster.State.StateVersion >= StateVersions.DrainRequests)
        {
            Do(new NodeDrainRequests("node-1", Seen("node-1"), ["web"], ["web"]));
            Do(new NodeServiceHealth("node-1", Seen("node-1"), []));
            Do(
                new NodeRegister(
                    "node-1", Seen("node-1"), Cluster.At("10.0.1.1", 2, 50, 8080) with { MaxConnections = 500 }, Serving: true));
        }
        Do(new DrainNode("node-1", Force: false));
        Do(new DrainNode("node-1", Force: false));
        Do(new UndrainNode("node-1"));
        Do(new UndrainNode("node-1"));
        Do(new SetNodeWeight("node-1", 7, Force: false));
        Do(new SetNodeWeight("node-1", 7, Force: false));
        Do(new SetNodeWeight("node-1", null, Force: false));
        Do(new BanNode("node-5", 5000, "noisy: {0}", Force: false));
        Do(new RemoveNode("node-5", Force: false));
        Do(new NodeRegister("node-5", LogIndex.Zero, Cluster.At("10.0.1.5"), Serving: true));
        Do(new UnbanNode("node-5"));
        Do(new RemoveNode("node-5", Force: false));
        _cluster.Wait(30_000);
        Do(new PlaceReleased(_cluster.State.Retired.Values.First().Place.Index, _cluster.State.Retired.Values.First().Place.Generation));
    }

    private void FailNodes()
    {
        Fail("node-1", DownReason.Timeout);
        _cluster.Wait(30_000);
        Do(new NodeFlowsRefused("node-1", Seen("node-1")));
        Return("node-1");
        _cluster.Wait(20_000);
        Do(new NodeFailsReset("node-1", Seen("node-1")));
        Fail("node-1", DownReason.NotServing);
        Return("node-1");
        _cluster.Wait(6000);
        Fail("node-1", DownReason.Timeout);
        _cluster.Wait(20_000);
        Do(new BlacklistExpired("node-1", _cluster.State.Blacklist["node-1"].LastChange));
        foreach (DownReason reason in (DownReason[])[DownReason.Leaving, DownReason.Silent])
        {
            Fail("node-2", reason);
            Return("node-2");
        }

        // The guard lets half of the nodes go within checks_timeout.
        Fail("node-3", DownReason.Timeout);
        Fail("node-4", DownReason.NotServing);
        Do(new NodeSuspectCleared("node-4", Seen("node-4")));
        Return("node-3");
        _cluster.Wait(6000);
        if (_cluster.State.StateVersion >= StateVersions.UnansweredNodes)
        {
            Fail("node-4", DownReason.Unanswered);
            Return("node-4");
        }
    }

    /// <summary>Returns a service that takes the nodes of others. The histories of closed versions must stay as they are.</summary>
    private ServiceDefinition Shared(string name, ushort port) =>
        _cluster.State.StateVersion >= StateVersions.SafeDefaults ? Cluster.Shared(name, port) : Cluster.Service(name, port);

    private void LoseAddresses()
    {
        Do(new NodeRegister("silent", LogIndex.Zero, Cluster.At("10.0.9.1"), Serving: false));
        Do(new NodeRegister("claims", LogIndex.Zero, Cluster.At("10.0.9.1"), Serving: true));
        Do(new NodeRegister("silent", Seen("silent"), Cluster.At("10.0.9.2"), Serving: true));
        Do(new NodeDown("silent", Seen("silent"), DownReason.AddressLost));
        _cluster.Wait(60_000);
        Do(new NodeForget("silent", Seen("silent")));
    }

    private void ChangeServices()
    {
        Do(new AddService(Shared("one", 8000) with { Protocol = Protocol.Udp, Hash = HashPolicy.Source, TargetPort = 9000 }));
        Do(new ReplaceService(Cluster.Service("one", 8000) with { Hash = HashPolicy.Source, TargetPort = 9000 }));
        Do(new ReplaceService(Cluster.Service("one", 8000, "192.0.2.7", "2001:db8::7") with { Forwarding = ForwardingMode.L3 }));
        Do(new ReplaceService(Cluster.Service("one", 8000, "192.0.2.7") with { Forwarding = ForwardingMode.L2 }));
        if (_cluster.State.StateVersion >= StateVersions.PortRanges)
        {
            Do(new ReplaceService(Cluster.Service("one", 8000) with { LastPort = 8009, TargetPortSet = true }));
            Do(new ReplaceService(Cluster.Service("one", 8000) with { TargetPort = 1, TargetPortSet = false }));
        }

        if (_cluster.State.StateVersion >= StateVersions.LeastLoad)
            Do(new ReplaceService(Cluster.Service("one", 8000) with { Scheduler = Scheduler.LeastLoad }));
        if (_cluster.State.StateVersion >= StateVersions.ProxyProtocol)
            Do(new ReplaceService(Cluster.Service("one", 8000) with { ProxyProtocol = true }));
        if (_cluster.State.StateVersion >= StateVersions.PendingChecks)
            Do(new ServiceChecked("one", _cluster.State.Services["one"].CheckChange, []));
        if (_cluster.State.StateVersion >= StateVersions.ServicePolicy)
            ChooseAndDrain();
        Do(new RemoveService("one"));
        ClientPrefix prefix = new(IPAddress.Parse("198.51.100.0"), 24);
        Do(new BlockClients(prefix, 5000, "noise"));
        _cluster.Wait(5000);
        Do(new BlockExpired(prefix, _cluster.State.Blocks[prefix].LastChange));
        Do(new BlockClients(prefix, null, ""));
        Do(new UnblockClients(prefix));
    }

    private void MoveAddresses()
    {
        if (_cluster.State.StateVersion < StateVersions.AddressFailover)
            return;
        foreach (AssignmentReason reason in Enum.GetValues<AssignmentReason>())
        {
            Do(
                new AssignAddress(
                    Dns, _cluster.State.Addresses.GetValueOrDefault(IpKey.Of(Dns))?.Epoch ?? LogIndex.Zero, One, reason, new Term(1)));
        }

        Do(new MoveAddress(Dns, One));
        Do(new MoveAddress(Dns, Two));
        Do(new MoveAddress(Dns, Two));
        Do(new MoveAddress(Dns, One));
        Do(new SetSourceAddresses(One, [Source]));
        Do(new SetSourceAddresses(One, []));
        Do(new RemoveService("dns"));
    }

    private void ChangeSettings()
    {
        if (_cluster.State.StateVersion >= StateVersions.MemberCommands)
            Do(new RecordMemberCommand($"{One}", "remove 10.98.2.1:9090"));
        if (_cluster.State.StateVersion >= StateVersions.MemberRequests)
            Do(new RecordMemberCommand($"{One}", "remove 10.98.2.1:9090", MemberRequestKind.Remove));
        ClusterSettings settings = _cluster.State.Baseline;
        Do(new StageSettings(settings));
        Do(new StageSettings(settings with { Services = [.. Enumerable.Range(1, 50).Select(n => Shared($"s{n}", (ushort)n))] }));
        Do(new UnstageSettings());
        Do(
            new StageSettings(
                new ClusterSettings(settings.NodeHealth with { BlackListAfterFails = -1, MinRoutable = 2 }, [Cluster.Service("web", 80)])));
        Do(new SwitchSettings(_cluster.State.Staged!.Index));
        _cluster.Wait(6000);
        Fail("node-1", DownReason.Timeout);
    }

    private void KeepLastNodes()
    {
        foreach (string name in _cluster.State.Nodes.Keys.Where(n => n is not ("node-2" or "node-3")).ToArray())
            Do(new RemoveNode(name, Force: true));
        _cluster.Wait(6000);
        Fail("node-2", DownReason.Timeout);
        ClusterSettings settings = _cluster.State.Baseline;
        Do(new StageSettings(settings with { NodeHealth = settings.NodeHealth with { BlackListAfterFails = 1, MinRoutable = 0 } }));
        Do(new SwitchSettings(_cluster.State.Staged!.Index));
        _cluster.Wait(6000);
        Fail("node-2", DownReason.Timeout);
        _cluster.Wait(6000);
        Fail("node-3", DownReason.Timeout);
    }

    /// <summary>Applies entries with each error that the decoder reports.</summary>
    private void AddUnreadableEntries()
    {
        ServiceDefinition range = Cluster.Service("web", 80, "192.0.2.1") with { LastPort = 90 };
        Command[] commands =
        [
            new Bootstrap(new ClusterId(7), 1, new ClusterSettings(new NodeHealthSettings(), [range])),
            new RaiseStateVersion(1), new SwitchSettings(new LogIndex(1)), new RecordMemberCommand("a", "b", MemberRequestKind.Remove),
            new NodeRegister("none", new LogIndex(999), Cluster.At("2001:db8::1", services: ["a"]), Serving: true),
            new NodeDown("none", new LogIndex(999), DownReason.Timeout), new SetNodeWeight("none", 5, Force: false),
            new BanNode("none", 5, "é", Force: false), new PlaceReleased(new NodeIndex(999), new Generation(999)),
            new SetLoadShare("none", 1), new ReplaceService(range with { Name = "none" }), new SetSourceAddresses(MemberId.None, [Dns]),
            new AssignAddress(Dns, new LogIndex(999), One, AssignmentReason.First, new Term(9)),
            new Batch([new UnbanNode("none")]),
        ];
        foreach (Command command in commands)
        {
            byte[] bytes = CommandCodec.Encode(new CommandEnvelope(command) { Origin = "o" }, CommandCodec.LastUntagged);
            Apply([.. bytes, 0]);
            for (int at = 0; at < bytes.Length; at++)
            {
                Apply(bytes[..at]);
                if (at is >= 1 and < 9)
                    continue; // Another time would be valid.
                foreach (byte other in (byte[])[0xFF, 0x02, 0x00])
                    Apply([.. bytes[..at], other, .. bytes[(at + 1)..]]);
            }
        }

        Apply(CommandCodec.Encode(new CommandEnvelope(new UnstageSettings()) { LogTime = new LogTime(-1) }, CommandCodec.LastUntagged));
        Apply(CommandCodec.Encode(
            new CommandEnvelope(new UnstageSettings()) { Origin = new string('o', CommandEnvelope.OriginMax + 1) },
            CommandCodec.LastUntagged));
        Apply(
            CommandCodec.Encode(
                new CommandEnvelope(new UnstageSettings()) { IdempotencyKey = new string('k', CommandEnvelope.IdempotencyKeyMax + 1) },
                CommandCodec.LastUntagged));
        Apply([.. CommandCodec.Encode(
            new CommandEnvelope(new Batch([new UnstageSettings()])), CommandCodec.LastUntagged)[..^1], (byte)CommandKind.Batch]);
        if (_cluster.State.StateVersion >= StateVersions.TaggedFields)
        {
            byte[] open = CommandCodec.Encode(new CommandEnvelope(new AddService(range)), StateVersions.TaggedFields)[..^1];
            Apply([.. open, 0xFF]);
            Apply([.. open, ServiceKeys.MinNodes.Tag, 1, 0]);
            Apply([.. open, ServiceKeys.MinNodes.Tag, 0x82, 0, 0]);
        }

        // Only entries that cannot be decoded, so that a flipped bit never changes the rest of the state.
        void Apply(byte[] payload)
        {
            try
            {
                CommandCodec.Decode(payload, _cluster.State.StateVersion);
            }
            catch (InvalidDataException)
            {
                _cluster.Machine.Apply(_cluster.State.AppliedIndex.Next(), new Term(1), EntryKind.Command, payload);
            }
        }
    }

    private void Fail(string node, DownReason reason) => Do(new NodeDown(node, Seen(node), reason));

    private void Return(string node)
    {
        Do(new NodeReturned(node, Seen(node)));
        Do(new NodeRoutable(node, Seen(node)));
    }

    private LogIndex Seen(string node) => _cluster.Seen(node);

    /// <summary>Applies a command that must succeed, with a key, so that its answer is stored.</summary>
    private void Do(Command command)
    {
        CommandAnswer answer = _cluster.Apply(new CommandEnvelope(command) { IdempotencyKey = $"key-{_key++}" });
        answer.IsOk.Should().BeTrue("{0}: {1}", command, answer.Message);
    }

    private void ChooseAndDrain()
    {
        _cluster.Route("writer", "10.9.9.9");
        Do(new ReplaceService(Cluster.Service("one", 8000) with { Scheduler = Scheduler.First, Nodes = new([new("writer")]) }));
        Do(new NodeDown("writer", _cluster.Seen("writer"), DownReason.Drained));
    }
}
