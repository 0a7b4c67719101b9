namespace GaleLb.DataPlane.Tests.Support;

/// <summary>A <see cref="RootTheoryAttribute"/> that runs a server of the distribution. It is skipped if that is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class ServerTheoryAttribute : TheoryAttribute
{
    /// <param name="program">The name of the program, which is also that of the package.</param>
    public ServerTheoryAttribute(string program)
    {
        if (new RootFactAttribute().Skip is { } reason)
            Skip = reason;
        else if (!File.Exists($"/usr/sbin/{program}"))
            Skip = $"{program} is missing: apt-get install {program}";
    }
}
