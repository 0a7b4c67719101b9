using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Findings;
using GaleLb.LoadBalancer.Rest.Responses;

namespace GaleLb.LoadBalancer.Tests.Findings;

public sealed class FindingCodecTests
{
    [Fact]
    public void Read_FindingWithSixSubjects_HasAllInItsDocument()
    {
        Finding sent = new(FindingCode.NodesUnreached, "a, b, c, d, e and 1 more") { Subjects = ["a", "b", "c", "d", "e", "f"] };
        ReplicaFindings report = new("replica", Forwards: true, [sent], 0, []);

        ReplicaFindings read = FindingCodec.Read(new() { Fitness = new() { Findings = FindingCodec.Write(report) } });

        FindingDocuments.Of(VisibleFinding.Of(read.Findings[0], "replica")).Subjects.Should().Equal("a", "b", "c", "d", "e", "f");
    }
}
