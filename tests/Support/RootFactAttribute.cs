namespace GaleLb;

/// <summary>
/// A test that loads BPF programs or creates network namespaces. It is skipped without root. The test projects link this file.
/// </summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed partial class RootFactAttribute : FactAttribute
{
    /// <summary>build.sh sets the variable if root lacks these privileges, as in a container, and for <c>check</c>.</summary>
    private static readonly string? Obstacle =
        Environment.GetEnvironmentVariable("GALE_WITHOUT_ROOT") ?? (Environment.IsPrivilegedProcess ? null : "this user is not root");

    public RootFactAttribute() => Skip = CanRun ? null : $"they need network namespaces and BPF, but {Obstacle}";

    /// <summary>Whether such tests run. Their fixtures are created in any case.</summary>
    public static bool CanRun => Obstacle is null;
}

/// <summary>A <see cref="RootFactAttribute"/> for theories.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed partial class RootTheoryAttribute : TheoryAttribute
{
    public RootTheoryAttribute() => Skip = new RootFactAttribute().Skip;
}
