using GaleLb.Api;
using GaleLb.LoadBalancer.Rest.Responses;
using GaleLb.State.Events;
using GaleLb.State.Log;
using GaleLb.State.Texts;

namespace GaleLb.LoadBalancer.Tests.Rest.Responses;

public sealed class EventDocumentsTests
{
    private const string Present = "0000000000000011", Former = "0000000000000012";

    private EventList _history = [];

    [Fact]
    public void Of_ChangedSettings_HasVerbsAndUnitsAndKeepsTheCause()
    {
        StateText text = new(
            TextCode.Differences, new StateText(TextCode.KeyDiffers, "nodes.a.ip", TextCode.Absent, "10.0.0.1"),
            new StateText(TextCode.KeyDiffers, "services.b.persistence", "600000", "1500"),
            new StateText(TextCode.KeyDiffers, "services.c.slow_start", "80", TextCode.Absent));

        EventDocument shown = Add(EventKind.SettingsChanged, "baseline", text);

        shown.Text.Should().Be(
            "The settings changed: set nodes.a.ip to 10.0.0.1; changed services.b.persistence from 10m to 1s500ms; "
            + "removed services.c.slow_start");
        shown.Cause.Should().StartWith("nodes.a.ip: (absent) and 10.0.0.1");
    }

    [Theory]
    [InlineData("persistence 600000", "persistence 10m")]
    [InlineData("slow_start 30000 ms", "slow_start 30s")]
    [InlineData("flow_grace forever", "flow_grace forever")]
    [InlineData("check port = 2000, interval_ms = 2000", "check port = 2000, interval = \"2s\"")]
    public void Of_OptionOfAService_HasUnits(string stored, string shown)
    {
        StateText text = new(TextCode.Service, "web", TextCode.Tcp, "10.0.0.50", 80, 81, TextCode.L4, new StateText(TextCode.List, stored));

        Add(EventKind.ServiceAdded, "web", text).Text.Should().Be($"Service web was added: tcp 10.0.0.50:80 to port 81, l4, {shown}");
    }

    [Fact]
    public void Of_ServiceOfANewCluster_HasTheStoredTextOnlyAsItsCause()
    {
        const string Stored = "ServiceDefinition { web Tcp :80 to 80 by L4, FiveTuple }";

        var added = Add(EventKind.ServiceAdded, "web", Stored);

        (added.Text, added.Cause).Should().Be(("Service web was added", Stored));
    }

    [Fact]
    public void Of_ManyChangedSettings_NamesSectionsAndOnlyTheFirstChanges()
    {
        StateText text = new(
            TextCode.Differences, new StateText(TextCode.KeyDiffers, "floating.vpn.addresses", "10.0.0.60", TextCode.Absent),
            new StateText(TextCode.KeyDiffers, "nodes.a.b.ip", TextCode.Absent, "10.0.0.1"),
            new StateText(TextCode.KeyDiffers, "nodes.a.b.port", TextCode.Absent, "0"),
            new StateText(TextCode.KeyDiffers, "services.c.nodes", "a", new string('n', 100)),
            new StateText(TextCode.KeyDiffers, "services.c.port", "80", "81"),
            new StateText(TextCode.KeyDiffers, "services.d.port", TextCode.Absent, "82"),
            new StateText(TextCode.KeyDiffers, "services.e.port", TextCode.Absent, "83"));

        Add(EventKind.SettingsChanged, "baseline", text).Text.Should().Be(
            "The settings changed: removed floating.vpn; added nodes.a.b; changed services.c.nodes; "
            + "changed services.c.port from 80 to 81; added services.d; and more");
    }

    [Theory]
    [InlineData(StateText.DifferencesMax - 1, "")]
    [InlineData(StateText.DifferencesMax, "; and perhaps more")]
    public void Of_FewSectionsWithManyKeys_SaysIfTheEventIsFull(int stored, string end)
    {
        IEnumerable<string> keys = Enumerable.Range(1, stored - 1).Select(n => $"services.a.key{n}").Append("services.a.port");
        StateText[] removed = [.. keys.Select(key => new StateText(TextCode.KeyDiffers, key, "1", TextCode.Absent))];

        Add(EventKind.SettingsChanged, "baseline", new StateText(TextCode.Differences, removed)).Text
            .Should().Be($"The settings changed: removed services.a{end}");
    }

    [Theory]
    [InlineData("token a", TextCode.TokenCreated, "The token a was created with the role x")]
    [InlineData("token a", TextCode.TokenRevoked, "The token a was revoked")]
    [InlineData("group a", TextCode.GroupBound, "The group a was bound to the controller x")]
    [InlineData("group a", TextCode.Ordered, "The group a changed")]
    [InlineData("staged", TextCode.Withdrawn, "The staged file was withdrawn")]
    public void Of_TokenGroupOrStagedFile_HasOneVerb(string subject, TextCode cause, string shown) =>
        Add(EventKind.SettingsChanged, subject, new StateText(cause, "x")).Text.Should().Be(shown);

    [Fact]
    public void Of_FoundedCluster_LeavesOutTheNumberOfServices()
    {
        Add(EventKind.ClusterFounded, "c", new StateText(TextCode.ServiceCount, 0)).Text.Should().Be("Cluster c was founded");
        Add(EventKind.ClusterFounded, "c", "by a recovery").Text.Should().Be("Cluster c was founded: by a recovery");
    }

    [Fact]
    public void Of_Ban_HasADurationAndKeepsTheReason() =>
        Add(EventKind.NodeBlacklisted, "a", new StateText(TextCode.BannedFor, 600_000, "took 5000 ms")).Text
            .Should().Be("Node a is blacklisted for 10m: took 5000 ms");

    [Fact]
    public void Of_Replicas_NamesPresentAndRemovedOnesByAddress()
    {
        StateText text = new(TextCode.AssignedTo, Present, new StateText(TextCode.HandedOver, Former));
        Add(EventKind.MemberDrained, Former, TextCode.Ordered).Text.Should().Be($"Replica {Former} is drained");
        Add(EventKind.MemberOrdered, Former, "remove 10.0.0.2:9090");

        Add(EventKind.AddressAssigned, "10.0.0.50", text).Text
            .Should().Be("Address 10.0.0.50 went to 10.0.0.1:9090: 10.0.0.2:9090 handed it over");
    }

    [Fact]
    public void Of_SecondEmptyEntryOfATerm_IsRoutine()
    {
        bool[] routine = [.. new[] { "2", "2", "3" }.Select(term => Add(EventKind.LeaderElected, "", new(TextCode.Term, term)).Routine)];

        routine.Should().Equal(false, true, false);
    }

    [Fact]
    public void Of_ReleasedPlace_IsRoutine() => Add(EventKind.PlaceReleased, "web-1", TextCode.Ordered).Routine.Should().BeTrue();

    [Fact]
    public void Of_EachKind_HasASentence()
    {
        foreach (EventKind kind in Enum.GetValues<EventKind>())
            Add(kind, "a", "why").Text.Should().NotContain(kind.ToString());
    }

    [Theory]
    [InlineData($"rest 10.0.0.9 token deploy at {Present}", "rest 10.0.0.9", "10.0.0.9", " (from 10.0.0.9, by token deploy)")]
    [InlineData($"rest 10.0.0.9 token at at {Present}", "rest 10.0.0.9", "10.0.0.9", " (from 10.0.0.9, by token at)")]
    [InlineData($"rest ::1 at {Present}", "rest ::1", "10.0.0.1:9090", " (from 10.0.0.1:9090)")]
    [InlineData($"reload {Present}", $"reload {Present}", "10.0.0.1:9090", " (from the file of 10.0.0.1:9090)")]
    [InlineData($"replica {Former}", $"replica {Former}", Former, $" (from the file of {Former})")]
    [InlineData($"leader at {Present}", "leader", "10.0.0.1:9090", "")]
    [InlineData($"source at at {Present}", "source at", "10.0.0.1:9090", "")]
    [InlineData("rest 127.0.0.1 token deploy", "rest 127.0.0.1", "127.0.0.1", " (from 127.0.0.1, by token deploy)")]
    [InlineData("leader", "leader", null, "")]
    [InlineData("", "", null, "")]
    public void Of_AnOriginOfAnyRelease_NamesItsMachineAndToken(string stored, string origin, string? machine, string end)
    {
        EventDocument shown = Add(EventKind.NodeDrained, "a", TextCode.Ordered, stored);

        (shown.Origin, shown.Machine, shown.Text).Should().Be((origin, machine, $"Node a is drained{end}"));
    }

    private EventDocument Add(EventKind kind, string subject, StateText text, string origin = "test")
    {
        StateEvent added = new(
            new LogIndex((ulong)_history.Count + 1), default, 0, kind, subject, EventOrigin.FromReleasedText(origin), text);
        _history = _history.Add(added);
        Membership members = new([new Member(new MemberId(0x11), "10.0.0.1:9090", MemberRole.Voter)]);
        return new EventDocuments(_history, members).Of(added);
    }
}
