using GaleLb.LoadBalancer.FindingModel;
using GaleLb.LoadBalancer.Local;
using GaleLb.Platform;

namespace GaleLb.LoadBalancer.Findings;

/// <summary>Notices that the last process did not stop in order, by a file in the data directory that only such a stop removes.</summary>
internal sealed class LastStop(string directory, TimeProvider time, ILogger log)
{
    /// <summary>Long enough for an alert.</summary>
    private static readonly TimeSpan RiskFor = TimeSpan.FromMinutes(10);

    private readonly string _path = Path.Combine(directory, "running");
    private readonly long _startedAt = time.GetTimestamp();
    private string? _message;

    /// <summary>Called once the start can no longer fail, and before <see cref="Read"/>.</summary>
    public void NoteStart(string bootIdFile = MachineIdentity.BootIdFile) => Try(() =>
    {
        string boot = File.ReadAllText(bootIdFile);
        if (File.Exists(_path))
        {
            string cause = File.ReadAllText(_path) == boot
                ? $"it has failed, crashed or was killed. See {ReplicaAdvice.Here.LogOfCrash}"
                : $"the machine has booted since, as after a power cut. See {ReplicaAdvice.Here.LogOfLastBoot}";
            _message = $"The process before the start at {time.GetUtcNow():u} did not stop in order: {cause}";
        }
        File.WriteAllText(_path, boot);
    });

    public void NoteStop() => Try(() => File.Delete(_path));

    public IEnumerable<Finding> Read()
    {
        if (_message is not null && time.GetElapsedTime(_startedAt) is { TotalDays: < 1 } age)
            yield return new(FindingCode.UncleanStop, _message) { Severity = age < RiskFor ? Severity.Risk : Severity.Note };
    }

    private void Try(Action step)
    {
        try
        {
            step();
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            log.LogWarning("The next start cannot tell whether this process has stopped in order: {Reason}", error.Message);
        }
    }
}
