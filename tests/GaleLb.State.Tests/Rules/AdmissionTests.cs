using System.Net;
using GaleLb.State.Commands;
using GaleLb.State.Nodes;
using GaleLb.State.Services;
using GaleLb.State.Settings;
using GaleLb.State.Snapshots;
using static GaleLb.State.Tests.Services.NodeListTests;

namespace GaleLb.State.Tests.Rules;

/// <summary>For which services a node may register.</summary>
public sealed class AdmissionTests
{
    private static readonly NodeDefinition Static = new("fixed", IPAddress.Parse("10.9.0.1"), 0, 100, ["web"]);

    [Theory]
    [InlineData("")]
    [InlineData("web")]
    public void Register_ForAServiceWithOnlyStaticNodes_IsRefused(string named)
    {
        Cluster cluster = WithStatic(Cluster.Bootstrapped());

        CommandAnswer answer = Register(cluster, "stranger", named.Split(' ', StringSplitOptions.RemoveEmptyEntries));

        (answer.Outcome, answer.Field).Should().Be((CommandOutcome.Conflict, "services"));
        answer.Message.Should().StartWith("service 'web' has only static nodes; expected nodes = [\"*\"] in that service");
        cluster.State.Nodes.Keys.Should().Equal("fixed");
    }

    [Fact]
    public void Register_ForAnotherService_IsAcceptedButCannotChangeToTheClosedOne()
    {
        Cluster cluster = WithStatic(Cluster.Bootstrapped(null, Cluster.Web, Cluster.Service("db", 5432)));

        Register(cluster, "a", "db").IsOk.Should().BeTrue();
        Register(cluster, "a", "db").IsOk.Should().BeTrue();
        Register(cluster, "a", "db", "web").IsOk.Should().BeFalse();
    }

    [Theory]
    [InlineData("*", "", true)]
    [InlineData("fixed", "", false)]
    [InlineData("", "a", true)]
    [InlineData("", "fixed", true)]
    public void Register_BesideLists_IsAccepted(string nodes, string backup, bool isMember)
    {
        Cluster cluster = WithStatic(Cluster.Bootstrapped());
        ServiceDefinition web = nodes.Length > 0 ? Cluster.Web with { Nodes = List(nodes) } : Cluster.Web with { BackupNodes = [backup] };
        cluster.Apply(new ReplaceService(web)).IsOk.Should().BeTrue();

        Register(cluster, "a").IsOk.Should().BeTrue();

        cluster.State.Services["web"].Includes(cluster.Node("a")).Should().Be(isMember);
    }

    [Fact]
    public void Register_BesideARegisteredBackupNode_IsRefused()
    {
        Cluster cluster = WithStatic(Cluster.Bootstrapped());
        cluster.Apply(new ReplaceService(Cluster.Web with { BackupNodes = ["a"] }));
        Register(cluster, "a").IsOk.Should().BeTrue();
        cluster.Apply(new ReplaceService(Cluster.Web with { BackupNodes = ["a"], Note = "changed" }));

        Register(cluster, "b").IsOk.Should().BeFalse();
    }

    [Theory]
    [InlineData("web", "", false)]
    [InlineData("db", "", true)]
    [InlineData("web", "pool-*", true)]
    public void Register_BesideASourceWithoutNodes_IsRefusedForItsServices(string served, string backup, bool isAccepted)
    {
        Cluster cluster = Cluster.Bootstrapped();
        ServiceDefinition web = Cluster.Web with { BackupNodes = backup.Length > 0 ? [backup] : [] };
        ClusterSettings file = new(new(), [web, Cluster.Service("db", 5432)]) { Sources = [new("pool", "/nodes", [], 0, 100, [served])] };
        cluster.Apply(new ApplySettings(file, [], Prune: false, Overrides.None)).IsOk.Should().BeTrue();

        Register(cluster, "a", "web").IsOk.Should().Be(isAccepted);
    }

    [Theory]
    [InlineData(11)]
    [InlineData(12)]
    public void Service_ThatHasHadRegisteredNodes_GoesOnAcceptingThem(uint version)
    {
        Cluster cluster = Cluster.BootstrappedAt(version);
        Register(cluster, "a").IsOk.Should().BeTrue();
        WithStatic(cluster).Apply(new RaiseStateVersion(12));
        cluster.Apply(new RemoveNode("a", Force: true)).IsOk.Should().BeTrue();
        cluster.Apply(new ReplaceService(Cluster.Web with { Note = "changed" })).IsOk.Should().BeTrue();
        cluster.Machine.Restore(cluster.State.AppliedIndex, StateSnapshotCodec.Encode(cluster.State));

        Register(cluster, "b").IsOk.Should().BeTrue();
    }

    [Fact]
    public void Service_WhoseListHasLeftOnlyStaticNodes_AcceptsNoneWithoutIt()
    {
        Cluster cluster = Cluster.Bootstrapped();
        Register(cluster, "a").IsOk.Should().BeTrue();
        WithStatic(cluster).Apply(new RemoveNode("a", Force: true));

        cluster.Apply(new ReplaceService(Cluster.Web with { Nodes = List("fixed") })).IsOk.Should().BeTrue();
        cluster.Apply(new ReplaceService(Cluster.Web)).IsOk.Should().BeTrue();

        Register(cluster, "b").IsOk.Should().BeFalse();
    }

    [Fact]
    public void Register_InVersion11_IsAccepted() => Register(WithStatic(Cluster.BootstrappedAt(11)), "a").IsOk.Should().BeTrue();

    private static Cluster WithStatic(Cluster cluster)
    {
        cluster.Apply(new DefineNode(Static)).IsOk.Should().BeTrue();
        return cluster;
    }

    private static CommandAnswer Register(Cluster cluster, string name, params string[] services) =>
        cluster.Apply(new NodeRegister(name, cluster.Seen(name), Cluster.At($"10.0.0.{(int)name[0]}", services: services), Serving: true));
}
