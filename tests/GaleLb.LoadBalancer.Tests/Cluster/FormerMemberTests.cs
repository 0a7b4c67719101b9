using GaleLb.LoadBalancer.Cluster;

namespace GaleLb.LoadBalancer.Tests.Cluster;

public sealed class FormerMemberTests : IDisposable
{
    private readonly string _directory = Directory.CreateTempSubdirectory().FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Fact]
    public void SetAsideIfMarked_AtTwoStartsAfterAMark_MovesTheFilesOnce()
    {
        string identity = Path.Combine(_directory, "identity");
        File.WriteAllText(identity, "former");
        FormerMember.WasIn(_directory).Should().BeFalse();
        FormerMember.Mark(_directory);

        FormerMember.SetAsideIfMarked(_directory, new ManualTime());
        File.AppendAllText(identity, "new");
        FormerMember.SetAsideIfMarked(_directory, new ManualTime());

        FormerMember.WasIn(_directory).Should().BeTrue();
        File.ReadAllText(identity).Should().Be("new");
        File.ReadAllText(Path.Combine(Directory.GetDirectories(_directory, "former-member-*").Single(), "identity")).Should().Be("former");
    }
}
