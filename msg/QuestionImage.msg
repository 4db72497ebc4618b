# A robot's best image of the object of a question.

uint64 number               # the name of the question is question_<number>
string robot
uint8[] jpeg
