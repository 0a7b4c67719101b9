using Microsoft.Extensions.Logging;

namespace GaleLb.Consensus.Tests;

public sealed class ClusterErrorsTests
{
    private readonly List<string> _notes = [];
    private readonly List<string> _failures = [];

    private ClusterErrors Errors => field ??= new ClusterErrors(_notes.Add, _failures.Add);

    [Fact]
    public void Log_CriticalError_EndsTheReplicaWithItsCause()
    {
        Errors.LogCritical(new InvalidDataException("no such entry"), "Transition to candidate state has failed");

        _failures.Should().ContainSingle().Which.Should().Match("*Transition to candidate state has failed*no such entry*");
        _notes.Should().BeEmpty();
    }

    [Fact]
    public void Log_SameErrorRepeated_IsNotedOnce()
    {
        for (int i = 0; i < 3; i++)
            Errors.LogError(new InvalidDataException("no such entry"), "Unexpected error");
        Errors.LogError(new InvalidDataException("another"), "Unexpected error");
        Errors.LogWarning("A member is unavailable");

        _notes.Should().HaveCount(2);
        _failures.Should().BeEmpty();
    }
}
