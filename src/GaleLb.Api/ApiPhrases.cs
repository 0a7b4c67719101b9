namespace GaleLb.Api;

/// <summary>The parts of a replica's messages that galectl and gale-kube recognize. They must stay the same in all releases.</summary>
public static class ApiPhrases
{
    /// <summary>Stands for the name of the file in messages about a request's body.</summary>
    public const string BodyName = "body";

    /// <summary>Occurs in the rejection of a service whose addresses the group has not claimed.</summary>
    public const string LacksAssignment = "addresses expected that are assigned to the group";

    public const string NothingToChange = "nothing to change";
    public const string AlreadyDraining = "it is already draining";
    public const string NotDraining = "it is not draining";
}
