using GaleLb.State.Commands;
using GaleLb.State.Services;
using GaleLb.State.Settings;

namespace GaleLb.State.Tests.Rules;

public sealed class MachineOnlyFileTests
{
    private readonly Cluster _cluster = Cluster.Bootstrapped(null, Services(7));

    public MachineOnlyFileTests() => _cluster.Apply(new SetMachineOnly(IsOn: true)).IsOk.Should().BeTrue();

    [Theory]
    [InlineData(2, "service 's7';")]
    [InlineData(1, "service 's6', and more;")]
    public void Apply_FileLacksServices_NamesFiveOfThem(int services, string end) => Apply(services).Message.Should().Contain(end);

    [Fact]
    public void Apply_FileLacksOnlyAServiceThatIsGone_NeedsNoPrune()
    {
        _cluster.Apply(new RemoveService("s7")).IsOk.Should().BeTrue();

        Apply(services: 6).IsOk.Should().BeTrue();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Restore_BackupDiffersFromItsFile_SaysSoOnlyIfReplicasHaveThatFile(bool isMachineOnly)
    {
        _cluster.Apply(new SetMachineOnly(isMachineOnly));
        _cluster.Apply(new RemoveService("s7"));

        CommandAnswer answer = _cluster.Apply(RestoreState.Of(_cluster.State, force: true));

        answer.IsOk.Should().BeTrue();
        answer.Message.Contains("services.s7", StringComparison.Ordinal).Should().Be(!isMachineOnly);
    }

    private static ServiceDefinition[] Services(int count) =>
        [.. Enumerable.Range(1, count).Select(n => Cluster.Service($"s{n}", (ushort)n))];

    private CommandAnswer Apply(int services) => _cluster.Apply(
        new ApplySettings(new ClusterSettings(_cluster.State.NodeHealth, [.. Services(services)]), [], Prune: false, Overrides.None));
}
